/** Collects the options of an S3 target from flags, cluster settings, a credentials file and the environment. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Cli } from '../../../runtime/cli/cli-row.ts';
import { badFile } from '../../../runtime/cli/codes.ts';
import type { Input } from '../../../runtime/cli/input.ts';
import type { CliIo } from '../../../runtime/cli/io.ts';
import { readLines, sourceName } from '../../../runtime/cli/lines.ts';
import type { ConfigSources } from '../../../runtime/config/load.ts';
import type { HttpClientConfig } from '../../../runtime/http/config.ts';
import { proxyVariables, useProxy } from '../../../runtime/http/proxy.ts';
import type { S3Options } from '../../../runtime/objects/s3/options.ts';
import { parseEndpoint } from '../../../runtime/objects/target.ts';
import type { BackupSettings } from './backup-admin.ts';

type Credentials = Pick<S3Options, 'accessKey' | 'secretKey' | 'sessionToken'>;

const credentialsBytesMax = 256 * 1024;

/** @param isConfigured the target is `backup.target`. Its stored credentials then precede the environment, as in the schedule. */
export async function s3OptionsOf(
  input: Input,
  io: CliIo,
  settings: BackupSettings,
  isConfigured: boolean,
): Promise<S3Options> {
  const { environment } = io;
  const storedEndpoint = settings['backup.s3.endpoint'];
  const endpoint =
    input.option('s3-endpoint') || storedEndpoint || environment.AWS_ENDPOINT_URL_S3 || environment.AWS_ENDPOINT_URL;
  // The settings describe one server, and its credentials are not used with another.
  const stored = storedEndpoint && parseEndpoint(endpoint ?? '') !== storedEndpoint ? {} : settings;
  const ofSettings = { accessKey: stored['backup.s3.accessKey'], secretKey: stored['backup.s3.secretKey'] };
  const ofEnvironment = credentialsOf((name) => environment[name]);
  const candidates = isConfigured ? [ofSettings, ofEnvironment] : [ofEnvironment, ofSettings];
  const file = input.option('s3-credentials-file');
  return {
    endpoint,
    region:
      input.option('s3-region') ||
      stored['backup.s3.region'] ||
      environment.AWS_REGION ||
      environment.AWS_DEFAULT_REGION,
    addressing: input.option('s3-addressing') ?? stored['backup.s3.addressing'],
    ...(file === null ? candidates.find((each) => each.accessKey || each.secretKey) : await readCredentials(file, io)),
  };
}

const credentialsOf = (valueOf: (name: string) => string | undefined): Credentials => ({
  accessKey: valueOf('AWS_ACCESS_KEY_ID'),
  secretKey: valueOf('AWS_SECRET_ACCESS_KEY'),
  sessionToken: valueOf('AWS_SESSION_TOKEN'),
});

/** Reads the credentials file of the AWS CLI, or a file of environment variables. Errors never quote its contents. */
async function readCredentials(path: string, io: CliIo): Promise<Credentials> {
  const wanted = io.environment.AWS_PROFILE || 'default';
  const values = new Map<string, string>();
  let profile = wanted;
  for (const untrimmed of await readLines(path, io, credentialsBytesMax)) {
    const line = untrimmed.trim();
    profile = /^\[\s*(?:profile\s+)?(.*?)\s*\]/.exec(line)?.[1] ?? profile;
    const [, name, , value] = /^(?:export\s+)?(\w+)\s*[=:]\s*(["']?)(.*?)\2(?:\s+[#;].*)?$/.exec(line) ?? [];
    if (profile === wanted && name !== undefined && value !== undefined) values.set(name.toUpperCase(), value);
  }
  const credentials = credentialsOf((name) => values.get(name));
  if (credentials.accessKey && credentials.secretKey) return credentials;
  throw badFile(
    sourceName(path),
    `it has no credentials for the profile "${wanted}"`,
    'add the lines "aws_access_key_id = …" and "aws_secret_access_key = …", or choose a profile with AWS_PROFILE.',
  );
}

/** Applies `httpClient.proxy` from the environment or the node's configuration. A fault in other keys does not stop a backup. */
export function useNodeProxy(cli: Cli, input: Input): void {
  const env = cli.io.environment;
  const use = (sources: ConfigSources): void =>
    useProxy(cli.configSchema.load(sources).config as unknown as HttpClientConfig);
  use({ env: Object.fromEntries(Object.keys(proxyVariables()).map((name) => [name, env[name]])) });
  if (cli.remoteUrl !== null) return;
  try {
    use({
      env,
      file: input.option('config') ?? undefined,
      withNodeFile: true,
      sets: [...input.options('set'), `data=${cli.dataDirectory}`],
    });
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    if (!cli.isJson)
      cli.note(
        `warning: httpClient.proxy could not be read from the configuration [${error.code}]. Run "ringpost config check".`,
      );
  }
}
