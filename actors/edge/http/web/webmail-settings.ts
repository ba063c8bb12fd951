export { webmailOffBy } from '../../../base/webmail-settings.ts';
