export const install = {
  noSubject: '(no subject)',
  unknownSender: 'Unknown sender',
  newMessages: (count: number): string => `${count} new messages`,
  offlineTitle: 'No connection',
  offlineText: 'Your mail opens as soon as the server can be reached. Your drafts are kept.',
  tryAgain: 'Try again',
};
