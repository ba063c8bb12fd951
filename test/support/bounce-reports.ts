/** Reports that a remote server sends about mail that it has accepted. */

const report = (type: string, machinePart: string, returnPath: string): string =>
  [
    'From: Mail system <mailer-daemon@far.example>',
    'Subject: Report',
    `Content-Type: multipart/report; report-type=${type}; boundary=b`,
    '',
    ...['--b', 'Content-Type: text/plain', '', 'This is a report.'],
    ...['--b', `Content-Type: message/${type}`, '', machinePart, ''],
    ...['--b', 'Content-Type: text/rfc822-headers', '', `Return-Path: <${returnPath}>`, 'Subject: hello', ''],
    '--b--',
    '',
  ].join('\r\n');

export const dsnAbout = (recipient: string, returnPath = ''): string =>
  report(
    'delivery-status',
    `Reporting-MTA: dns; far.example\r\n\r\nFinal-Recipient: rfc822; ${recipient}\r\nAction: failed\r\nStatus: 5.1.1\r\n` +
      'Diagnostic-Code: smtp; 550 5.1.1 User unknown',
    returnPath,
  );

export const complaintAbout = (returnPath: string): string =>
  report('feedback-report', 'Feedback-Type: abuse\r\nUser-Agent: test/1\r\nVersion: 1', returnPath);
