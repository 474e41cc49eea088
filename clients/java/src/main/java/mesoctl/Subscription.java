package mesoctl;

/** One subscription at one master. Its offers are valid only while its stream is open. */
record Subscription(Address master, String masterId, String frameworkId, String streamId, RecordStream stream) {}
