import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { actorWalls } from './actor-walls.ts';
import { plant } from './plant.ts';

void test("rule: reaching behind an actor's protocol is found, also from an edge and from the vocabulary", () => {
  const found = plant(actorWalls, {
    'actors/user-data/mailbox/a.ts':
      "import '../../delivery/spool/protocol.ts';\nimport '../../delivery/spool/spool.ts';",
    'actors/edge/imap/a.ts': "import type { Row } from '../../user-data/mailbox/keys.ts';",
    'actors/mail/a.ts': "import '../user-data/mailbox/protocol.ts';",
    'actors/delivery/spool/a.ts': "import '../courier/courier.ts';\nimport '../../admin/rows.ts';",
    'actors/admin/a.ts': "import '../directory/account/account.ts';",
  });
  deepEqual(found, [
    'actors/user-data/mailbox/a.ts:2 imports actors/delivery/spool/spool.ts: only actors/delivery/spool/protocol.ts is public',
    'actors/edge/imap/a.ts:1 imports actors/user-data/mailbox/keys.ts: only actors/user-data/mailbox/protocol.ts is public',
    'actors/mail/a.ts:1 actors/mail imports actors/user-data/mailbox/protocol.ts: shared code must not depend on actors',
    'actors/delivery/spool/a.ts:1 spool imports actors/delivery/courier/courier.ts: an actor must not depend on its callers',
    'actors/delivery/spool/a.ts:2 spool imports actors/admin/rows.ts: an actor must not depend on its callers',
    'actors/admin/a.ts:1 imports actors/directory/account/account.ts: only actors/directory/account/protocol.ts is public',
  ]);
});

void test('rule: protocols, the vocabulary and the own folder are open, and the table of kinds sees the actors', () => {
  const found = plant(actorWalls, {
    'app/kinds.ts': "import '../actors/user-data/mailbox/mailbox.ts';",
    'actors/user-data/mailbox/a.ts': "import './keys.ts';\nimport '../../mail/message.ts';",
    'actors/edge/smtp/a.ts': "import '../../user-data/mailbox/protocol.ts';\nimport '../../inbound/inspect/stage.ts';",
    'actors/edge/http/a.ts': "import '../../directory/account/password.ts';\nimport '../../admin/rows.ts';",
  });
  deepEqual(found, []);
});
