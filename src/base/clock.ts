/** The clock interface. Modules that do no I/O read time through it, so that the simulator can control time. */
export interface Clock {
  /** Milliseconds since an arbitrary fixed point. Never decreases, and excludes time while the machine is suspended. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch; may jump. */
  wallMs(): number;
}
