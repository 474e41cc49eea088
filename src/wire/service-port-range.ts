/** The default range of assigned service ports, as in Marathon. `--max-service-port` raises its end. */
export const SERVICE_PORT_RANGE = { first: 10_000, last: 20_000 };
