/**
 * Callers of one etcd member, over gRPC. An update is one `Put`, which adds one to the version of the key. That is etcd's cheapest
 * durable counter: a read followed by a transaction would need two calls, and retries on a hot key.
 */
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { ProtobufWriter, readFields } from '../../runtime/observe/shipping/formats/protobuf.ts';
import { serveUpdates } from './updates.ts';

/** Field numbers of `PutRequest`, `RangeRequest`, `RangeResponse` and `KeyValue`. */
const field = { key: 1, value: 2, results: 2, version: 4 } as const;
/** A compression flag and the length precede each gRPC message. */
const prefixBytes = 5;

const session = connect((JSON.parse(process.argv[2] ?? '') as { url: string }).url);
const writer = new ProtobufWriter();

function call(method: 'Put' | 'Range', key: string): Promise<Buffer> {
  writer.string(field.key, key);
  if (method === 'Put') writer.string(field.value, '1');
  const frame = Buffer.concat([Buffer.alloc(prefixBytes), writer.take()]);
  frame.writeUInt32BE(frame.length - prefixBytes, 1);
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let last: IncomingHttpHeaders = {};
    const keep = (headers: IncomingHttpHeaders): void => void (last = headers);
    session
      .request({
        ':method': 'POST',
        ':path': `/etcdserverpb.KV/${method}`,
        'content-type': 'application/grpc',
        te: 'trailers',
      })
      .on('response', keep)
      .on('trailers', keep)
      .on('data', (chunk: Buffer) => chunks.push(chunk))
      .on('error', reject)
      .on('end', () => {
        if (last['grpc-status'] === '0') resolve(Buffer.concat(chunks).subarray(prefixBytes));
        else reject(new Error(`etcd refused ${method}: ${String(last['grpc-message'])}`));
      })
      .end(frame);
  });
}

serveUpdates({
  add: (key) => call('Put', key),
  async read(key) {
    const result = readFields(await call('Range', key)).get(field.results) as Buffer;
    return readFields(result).get(field.version) as number;
  },
});
