/** The message of the ERROR event for a framework that was torn down. Schedulers recognize that case by this text. */
export const FRAMEWORK_REMOVED_MESSAGE = 'Framework has been removed';
