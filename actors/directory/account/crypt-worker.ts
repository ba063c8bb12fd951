/** The thread of `foreign-hash.ts`. */
import { timingSafeEqual } from 'node:crypto';
import { answerJob } from '../../../runtime/threads/one-job.ts';
import type { CryptOrder } from './foreign-hash.ts';
import { shaCrypt } from './sha-crypt.ts';

await answerJob(async (order) => {
  const { stored, password } = order as CryptOrder;
  // bcryptjs compares in constant time.
  if (stored.scheme === 'bcrypt') return (await import('bcryptjs')).compareSync(password, stored.text);
  const digest = shaCrypt(stored.algorithm, Buffer.from(password), Buffer.from(stored.salt), stored.rounds);
  return timingSafeEqual(Buffer.from(digest), Buffer.from(stored.digest));
});
