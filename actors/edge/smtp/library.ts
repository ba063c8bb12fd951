/**
 * The only importer of smtp-server. The library provides listening, the TLS upgrade with its state reset (RFC
 * 3207 §4.2), and closing with a deadline. Line parsing, commands and replies are ours.
 */
export { SMTPServer } from 'smtp-server';
export { SMTPConnection, type SMTPConnectionOptions } from 'smtp-server/lib/smtp-connection.js';
export { SMTPStream } from 'smtp-server/lib/smtp-stream.js';
