/** Recognizes the files of Redis and Valkey by their first bytes. */

/** The server's name and the RDB version, nine bytes in total. */
export const RDB_HEADER = /^(?:REDIS(?=\d{4})|VALKEY(?=\d{3}))(\d{3,4})/;

/** An append-only file without an RDB preamble starts with a command or a timestamp. */
export const AOF_START = /^(\*\d+\r\n\$|#TS:\d)/;
