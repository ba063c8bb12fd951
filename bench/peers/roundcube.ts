/** Debian's Roundcube with its default settings and SQLite, on a private nginx and PHP-FPM. It writes only to its directory. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { Child, freePort } from '../../drill/harness/child.ts';
import { answersTcp } from './bare.ts';

const publicFiles = '/var/lib/roundcube/public_html';
const nginxProgram = '/usr/sbin/nginx';
const startMsMax = 20_000;

export interface Roundcube {
  readonly version: string;
  readonly httpPort: number;
}

/** Returns the path of PHP-FPM. @throws {Error} if a package is missing */
export function requireRoundcube(): string {
  const fpm = readdirSync('/usr/sbin').find((name) => name.startsWith('php-fpm'));
  if (fpm !== undefined && existsSync(publicFiles) && existsSync(nginxProgram)) return join('/usr/sbin', fpm);
  throw new Error('Roundcube is not installed. Fix: apt-get install nginx php-fpm roundcube-core roundcube-sqlite3');
}

/** @param directory it must be empty */
export async function withRoundcube<T>(
  directory: string,
  imapPort: number,
  use: (roundcube: Roundcube) => Promise<T>,
): Promise<T> {
  const [httpPort, socket] = [await freePort(), join(directory, 'php.sock')];
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  mkdirSync(join(directory, 'temp'));
  symlinkSync('/etc/roundcube/defaults.inc.php', join(directory, 'defaults.inc.php'));
  write('config.inc.php', roundcubeConfig(directory, imapPort));
  const fpmWords = ['-F', '-R', '-y', write('php-fpm.conf', fpmConfig(directory, socket))];
  const nginxWords = ['-e', 'stderr', '-c', write('nginx.conf', nginxConfig(directory, socket, httpPort))];
  const fpm = new Child(requireRoundcube(), fpmWords, join(directory, 'php-fpm.log'));
  const nginx = new Child(nginxProgram, nginxWords, join(directory, 'nginx.log'));
  try {
    await fpm.ready('PHP-FPM is ready', () => existsSync(socket), startMsMax);
    await nginx.ready('nginx is ready', () => answersTcp(httpPort), startMsMax);
    const version = execFileSync('dpkg-query', ['-Wf', '${Version}', 'roundcube-core'], { encoding: 'utf8' });
    return await use({ version, httpPort });
  } finally {
    await Promise.all([nginx.stop(), fpm.stop()]);
  }
}

const roundcubeConfig = (directory: string, imapPort: number): string => `<?php
$config['db_dsnw'] = 'sqlite:///${directory}/roundcube.db?mode=0600';
$config['imap_host'] = '127.0.0.1:${imapPort}';
$config['log_dir'] = '${directory}';
$config['temp_dir'] = '${directory}/temp';
$config['plugins'] = [];
$config['enable_spellcheck'] = false;
`;

const fpmConfig = (directory: string, socket: string): string => `[global]
error_log = ${directory}/php-fpm.log
[roundcube]
user = ${userInfo().username}
listen = ${socket}
pm = static
pm.max_children = 4
env[ROUNDCUBE_CONFIG_DIR] = ${directory}
`;

/** Compression and expiry are those of Roundcube's .htaccess. */
const nginxConfig = (directory: string, socket: string, port: number): string => `daemon off;
master_process off;
pid ${directory}/nginx.pid;
events {}
http {
  include /etc/nginx/mime.types;
  access_log off;
  ${['client_body', 'fastcgi', 'proxy', 'scgi', 'uwsgi'].map((kind) => `${kind}_temp_path ${directory}/temp;`).join(' ')}
  gzip on;
  gzip_types *;
  gzip_comp_level 6;
  server {
    listen 127.0.0.1:${port};
    root ${publicFiles};
    expires 30d;
    location = / {
      expires off;
      include /etc/nginx/fastcgi_params;
      fastcgi_param SCRIPT_FILENAME ${publicFiles}/index.php;
      fastcgi_pass unix:${socket};
    }
  }
}
`;
