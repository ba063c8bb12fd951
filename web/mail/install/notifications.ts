/** Notifications of new mail. */
export type NotificationState = 'on' | 'off' | 'blocked' | 'unsupported';

export const notificationState = (): NotificationState => 'off';

/** Call it from a click. Returns the new state. */
export const toggleNotifications = async (): Promise<NotificationState> => notificationState();
