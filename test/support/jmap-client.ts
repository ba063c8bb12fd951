/** The least JMAP client, for tests of real nodes that are about something else. */
import assert from 'node:assert/strict';

const using = ['core', 'mail', 'submission'].map((name) => `urn:ietf:params:jmap:${name}`);

export function jmapClient(port: number, address: string, secret: string, extensions: readonly string[] = []) {
  const authorization = `Basic ${btoa(`${address}:${secret}`)}`;
  const send = (path: string, body?: string | Uint8Array<ArrayBuffer>, type = 'application/json'): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}${path}`, {
      headers: { authorization, connection: 'close', 'content-type': type },
      ...(body !== undefined && { method: 'POST', body }),
    });
  const json = async (path: string, body?: string, type?: string): Promise<any> => {
    const response = await send(path, body, type);
    const text = await response.text();
    assert.ok(response.ok, text);
    return JSON.parse(text);
  };
  let known: string | undefined;
  const accountId = async (): Promise<string> =>
    (known ??= (await json('/.well-known/jmap')).primaryAccounts[using[1]!]);
  return {
    send,
    /** Returns the arguments of the response, which have a `type` if it is an error. */
    async call(name: string, args: object = {}): Promise<any> {
      const methodCalls = [[name, { accountId: await accountId(), ...args }, 'c']];
      return (await json('/jmap/api', JSON.stringify({ using: [...using, ...extensions], methodCalls })))
        .methodResponses[0][1];
    },
    upload: async (text: string): Promise<string> =>
      (await json(`/jmap/upload/${await accountId()}`, text, 'text/plain')).blobId,
    download: async (blobId: string): Promise<Response> =>
      await send(`/jmap/download/${await accountId()}/${blobId}/file`),
  };
}
