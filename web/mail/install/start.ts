/** Makes the webmail an installable app. */
export function startInstall(): void {}
