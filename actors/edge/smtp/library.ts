/**
 * The only importer of smtp-server. The library provides listening, the TLS upgrade with its state reset (RFC
 * 3207 §4.2), and closing with a deadline. Line parsing, commands and replies are ours.
 */
import { createRequire } from 'node:module';
import type * as Server from 'smtp-server';
import type * as Connection from 'smtp-server/lib/smtp-connection.js';
import type * as Stream from 'smtp-server/lib/smtp-stream.js';

// The ES build imports node:http, for which Node also loads its fetch and HTTP/2 code: 3 MiB in each thread.
const require = createRequire(import.meta.url);

export const { SMTPServer } = require('smtp-server') as typeof Server;
export const { SMTPConnection } = require('smtp-server/lib/smtp-connection.js') as typeof Connection;
export const { SMTPStream } = require('smtp-server/lib/smtp-stream.js') as typeof Stream;
export type SMTPServer = Server.SMTPServer;
export type SMTPConnectionOptions = Connection.SMTPConnectionOptions;
