/**
 * Counters for the extension API that have no Mesos metric name. They are plain numbers, so they are cheap to maintain.
 */
export class EventCounters {
  offersSent = 0;
  offersAccepted = 0;
  offersDeclined = 0;
  /** Includes expired offers. */
  offersRescinded = 0;
  tasksLaunched = 0;
}
