/**
 * All error replies that a client can receive. Errors that Redis also has use its exact text (7.2). The texts exclude
 * the leading `-` and the CRLF, which {@link ReplyWriter.error} adds. Entries that are functions take the values that
 * the text includes.
 */
import { MAXMEMORY_ERROR, withCause } from './memory-causes.ts';

export const ERRORS = {
  // General
  wrongType: 'WRONGTYPE Operation against a key holding the wrong kind of value',
  syntax: 'ERR syntax error',
  notInteger: 'ERR value is not an integer or out of range',
  notFloat: 'ERR value is not a valid float',
  outOfRange: 'ERR value is out of range',
  outOfRangePositive: 'ERR value is out of range, must be positive',
  outOfLongRange:
    'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807',
  outOfIntRange: 'ERR value is out of range, value must between -2147483648 and 2147483647',
  indexOutOfRange: 'ERR index out of range',
  noSuchKey: 'ERR no such key',
  sameObject: 'ERR source and destination objects are the same',
  invalidCursor: 'ERR invalid cursor',
  dbIndexOutOfRange: 'ERR DB index is out of range',
  firstDbInvalid: 'ERR invalid first DB index',
  secondDbInvalid: 'ERR invalid second DB index',
  reservedKeyPrefix:
    'ERR no key may begin with these bytes: the prefix is reserved for internal use',
  patternTooCostly: 'ERR pattern takes too long to match; shorten the parts between its wildcards',
  keyNotAdmitted: (name: string): string =>
    `ERR '${name}' tried to access a key that is not among its key arguments`,
  /** `name` as COMMAND spells it: lower case, `container|subcommand` for a subcommand. */
  wrongArity: (name: string): string => `ERR wrong number of arguments for '${name}' command`,
  /** `begun` has each argument in quotes, with one space after it. */
  unknownCommand: (name: string, begun: string): string =>
    `ERR unknown command '${quotable(name)}', with args beginning with: ${begun}`,
  unknownSubcommand: (sub: string, container: string): string =>
    `ERR unknown subcommand '${quotable(sub)}'. Try ${container} HELP.`,
  subcommandSyntax: (sub: string, container: string): string =>
    `ERR unknown subcommand or wrong number of arguments for '${quotable(sub)}'. Try ${container} HELP.`,

  // Strings, counters and expiry
  invalidKeyCount: 'ERR invalid numkeys value',
  missingPairs: 'ERR wrong number of key-value pairs',
  digestLength: 'ERR must be exactly 16 hexadecimal characters',
  unknownCondition: 'ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE',
  conditionNeedsString: 'ERR Key should be of string type if conditions are specified',
  overflow: 'ERR increment or decrement would overflow',
  namedNotInteger: (name: string): string => `ERR ${name} is not an integer or out of range`,
  namedNotFloat: (name: string): string => `ERR ${name} is not a valid float`,
  infiniteIncrement: 'ERR BYFLOAT increment cannot be Infinity',
  infiniteValue: 'ERR value cannot be Infinity',
  boundsReversed: "ERR LBOUND can't be greater than UBOUND",
  expiryMissing: 'ERR ENX flag requires an expiration',
  appliedOverflow: 'ERR applied increment would overflow',
  appliedInfinite: 'ERR applied increment would be Infinity',
  decrementOverflow: 'ERR decrement would overflow',
  notFinite: 'ERR increment would produce NaN or Infinity',
  stringTooLong: 'ERR string exceeds maximum allowed size (proto-max-bulk-len)',
  offsetOutOfRange: 'ERR offset is out of range',
  invalidExpire: (command: string): string => `ERR invalid expire time in '${command}' command`,
  expireFlagsExclusive: 'ERR NX and XX, GT or LT options at the same time are not compatible',
  expireGtLtExclusive: 'ERR GT and LT options at the same time are not compatible',
  unsupportedOption: (option: string): string => `ERR Unsupported option ${option}`,
  lcsLengthAndIndexes: 'ERR If you want both the length and indexes, please just use IDX.',
  lcsNotStrings: 'ERR The specified keys must contain string values',
  lcsTooLong: 'ERR String too long for LCS',
  lcsMemory: 'ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len',

  // Bitmaps
  bitOffset: 'ERR bit offset is not an integer or out of range',
  bitValue: 'ERR bit is not an integer or out of range',
  bitArgument: 'ERR The bit argument must be 1 or 0.',
  bitopSources: (operation: string): string =>
    `ERR BITOP ${operation} must be called with at least two source keys.`,
  unspecifiedOrder:
    'ERR the stored result depends on the order of equal weights or distances, which differs between servers',
  unspecifiedRange:
    'ERR the result of a lexicographic range on members with different scores differs between servers',
  bitopNot: 'ERR BITOP NOT must be called with a single source key.',
  bitfieldType:
    'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.',
  bitfieldOverflow: 'ERR Invalid OVERFLOW type specified',
  bitfieldReadOnly: 'ERR BITFIELD_RO only supports the GET subcommand',

  // Hashes
  hashValueNotInteger: 'ERR hash value is not an integer',
  hashValueNotFloat: 'ERR hash value is not a float',
  notFiniteIncrement: 'ERR value is NaN or Infinity',

  fieldsMissing: 'ERR Mandatory argument FIELDS is missing or not at the right position',
  fieldCount: 'ERR Number of fields must be a positive integer',
  fieldCountNotPositive: 'ERR Parameter `numFields` should be greater than 0',
  fieldCountDiffers: 'ERR The `numfields` parameter must match the number of arguments',
  invalidFieldCount: 'ERR invalid number of fields',
  fieldTimeNegative: 'ERR invalid expire time, must be >= 0',
  fieldTimeMissing: 'ERR missing expire time',
  fieldTimesExclusive: 'ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified',
  fieldConditionsExclusive: 'ERR Only one of FXX or FNX arguments can be specified',
  unknownFieldArgument: (argument: string): string => `ERR unknown argument: ${argument}`,

  // Lists and sets
  zeroRank:
    "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
  negativeCount: "ERR COUNT can't be negative",
  negativeMaximumLength: "ERR MAXLEN can't be negative",
  negativeLimit: "ERR LIMIT can't be negative",
  numKeysNotPositive: 'ERR numkeys should be greater than 0',
  countNotPositive: 'ERR count should be greater than 0',
  moreKeysThanArguments: "ERR Number of keys can't be greater than number of args",
  /** Redis has no such limit; it builds the result until memory runs out. */
  resultTooLarge: withCause(
    'reply_size',
    'ERR result exceeds maximum allowed size; work on smaller parts or give the member more memory',
  ),

  // Sorted sets
  scoreNotNumber: 'ERR resulting score is not a number (NaN)',
  zaddNxXx: 'ERR XX and NX options at the same time are not compatible',
  zaddGtLtNx: 'ERR GT, LT, and/or NX options at the same time are not compatible',
  zaddIncrPairs: 'ERR INCR option supports a single increment-element pair',
  boundNotFloat: 'ERR min or max is not a float',
  boundNotMember: 'ERR min or max not valid string range item',
  limitWithoutBy:
    'ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX',
  withScoresByMember: 'ERR syntax error, WITHSCORES not supported in combination with BYLEX',
  noInputKeys: (command: string): string =>
    `ERR at least 1 input key is needed for '${command}' command`,
  weightNotFloat: 'ERR weight value is not a float',

  // HyperLogLogs
  notHyperLogLog: 'WRONGTYPE Key is not a valid HyperLogLog string value.',
  damagedHyperLogLog: 'INVALIDOBJ Corrupted HLL object detected',
  denseHyperLogLog: 'ERR HLL encoding is not sparse',
  keyDoesNotExist: 'ERR The specified key does not exist',
  unknownPfdebug: (name: string): string => `ERR Unknown PFDEBUG subcommand '${name}'`,
  hyperLogLogEncodings: 'ERR TESTFAILED dense/sparse disagree',
  hyperLogLogError: (count: number, error: number): string =>
    `ERR TESTFAILED Too big error. card:${count} abserr:${error}`,

  // Geo
  geoPosition: (longitude: string, latitude: string): string =>
    `ERR invalid longitude,latitude pair ${longitude},${latitude}`,
  geoUnit: 'ERR unsupported unit provided. please use M, KM, FT, MI',
  geoMember: 'ERR could not decode requested zset member',
  geoRadius: 'ERR need numeric radius',
  geoNegativeRadius: 'ERR radius cannot be negative',
  geoWidth: 'ERR need numeric width',
  geoHeight: 'ERR need numeric height',
  geoNegativeBox: 'ERR height or width cannot be negative',
  geoCount: 'ERR COUNT must be > 0',
  geoAnyWithoutCount: 'ERR the ANY argument requires COUNT argument',
  geoStoreWith: (what: string): string =>
    `ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`,
  geoNoCenter: (command: string): string =>
    `ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${command}`,
  geoNoShape: (command: string): string =>
    `ERR exactly one of BYRADIUS and BYBOX can be specified for ${command}`,

  // Streams
  idCountNotPositive: 'ERR Number of IDs must be a positive integer',
  idCountMismatch: 'ERR The `numids` parameter must match the number of arguments',
  idsMissing: 'ERR IDS option is required',
  releaseMode: 'ERR mode must be SILENT, FAIL, or FATAL',
  releaseCountNotPositive: 'ERR numids must be a positive integer',
  releaseCountMismatch: "ERR number of IDs doesn't match numids",
  releaseRetryCount: 'ERR Invalid RETRYCOUNT value, must be >= 0',
  releaseIdsMissing: 'ERR syntax error, expected IDS keyword',
  releaseOption: (option: string): string => `ERR Unrecognized XNACK option '${option}'`,
  tooManyTrimLookups: (limit: number): string =>
    `ERR number of pending entries to trim multiplied by number of consumer groups exceeds ${limit}; trim fewer entries at once`,
  tooManyGroupLookups: (limit: number): string =>
    `ERR number of IDs multiplied by number of consumer groups exceeds ${limit}; split the command`,
  invalidStreamId: 'ERR Invalid stream ID specified as stream command argument',
  invalidRangeStart: 'ERR invalid start ID for the interval',
  invalidRangeEnd: 'ERR invalid end ID for the interval',
  entryIdZero: 'ERR The ID specified in XADD must be greater than 0-0',
  entryIdNotHigher:
    'ERR The ID specified in XADD is equal or smaller than the target stream top item',
  entryIdsExhausted: 'ERR The stream has exhausted the last possible ID, unable to add more items',
  streamLengthNegative: 'ERR The MAXLEN argument must be >= 0.',
  streamLimitNegative: 'ERR The LIMIT argument must be >= 0.',
  twoTrimmings: 'ERR syntax error, MAXLEN and MINID options at the same time are not compatible',
  ambiguousTrim:
    'ERR the source does not replicate a trim by MINID with DELREF or ACKED reliably; omit ~ and = on the source',
  limitWithoutTrimming:
    'ERR syntax error, LIMIT cannot be used without specifying a trimming strategy',
  limitWithoutApproximation: 'ERR syntax error, LIMIT cannot be used without the special ~ option',
  trimmingMissing: 'ERR syntax error, XTRIM must be called with a trimming strategy',
  entriesAddedNegative: 'ERR entries_added must be positive',
  entriesAddedBelowLength:
    'ERR The entries_added specified in XSETID is smaller than the target stream length',
  lastIdBelowGivenDeleted:
    'ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id',
  lastIdBelowDeleted: 'ERR The ID specified in XSETID is smaller than current max_deleted_entry_id',
  lastIdBelowEntries: 'ERR The ID specified in XSETID is smaller than the target stream top item',
  unbalancedStreams: (command: string, ids: string): string =>
    `ERR Unbalanced '${command}' list of streams: for each stream key ${ids} must be specified.`,
  groupMissing: 'ERR Missing GROUP option for XREADGROUP',
  onlyForGroups: (option: 'GROUP' | 'NOACK'): string =>
    `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`,
  lastIdInGroup:
    'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.',
  newEntriesWithoutGroup:
    'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
  groupNeedsKey:
    'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.',
  reservedConsumer: (name: string): string =>
    `ERR the consumer name ${name} is reserved; use another name`,
  groupExists: 'BUSYGROUP Consumer Group name already exists',
  entriesReadNegative: 'ERR value for ENTRIESREAD must be positive or -1',
  noSuchGroup: (group: string, key: string): string =>
    `NOGROUP No such consumer group '${group}' for key name '${key}'`,
  noKeyOrGroup: (key: string, group: string): string =>
    `NOGROUP No such key '${key}' or consumer group '${group}'`,
  noGroupToRead: (key: string, group: string): string =>
    `NOGROUP No such key '${key}' or consumer group '${group}' in XREADGROUP with GROUP option`,
  claimIdleTime: (command: 'XCLAIM' | 'XAUTOCLAIM'): string =>
    `ERR Invalid min-idle-time argument for ${command}`,
  claimNumber: (option: string): string => `ERR Invalid ${option} option argument for XCLAIM`,
  claimOption: (option: string): string => `ERR Unrecognized XCLAIM option '${option}'`,
  claimCount: 'ERR COUNT must be > 0',

  // SORT
  sortInCluster: (option: string): string => `ERR ${option} option of SORT denied in Cluster mode.`,
  sortWithoutPermission: (option: string): string =>
    `ERR ${option} option of SORT denied due to insufficient ACL permissions.`,
  elementNotDouble: "ERR One or more scores can't be converted into double",

  // DUMP and RESTORE
  busyKey: 'BUSYKEY Target key name already exists.',
  invalidTtl: 'ERR Invalid TTL value, must be >= 0',
  invalidIdleTime: 'ERR Invalid IDLETIME value, must be >= 0',
  invalidFrequency: 'ERR Invalid FREQ value, must be >= 0 and <= 255',
  wrongPayload: 'ERR DUMP payload version or checksum are wrong',
  badData: 'ERR Bad data format',

  // OBJECT
  lfuPolicy:
    'ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.',
  noLfuPolicy:
    'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.',

  // Function libraries
  libraryWithoutMetadata: 'ERR Missing library metadata',
  badLibraryMetadata: 'ERR Invalid library metadata',
  badLibraryValue: (value: string): string => `ERR Invalid metadata value given: ${value}`,
  libraryNamedTwice: 'ERR Invalid metadata value, name argument was given multiple times',
  libraryNotNamed: 'ERR Library name was not given',
  badLibraryName:
    'ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long',
  noSuchEngine: (engine: string): string => `ERR Engine '${engine}' not found`,
  libraryExists: (name: string): string => `ERR Library '${name}' already exists`,
  /** The same error, with the text of FUNCTION RESTORE. */
  restoredLibraryExists: (name: string): string => `ERR Library ${name} already exists`,
  functionExists: (name: string): string => `ERR Function ${name} already exists`,
  noFunctionsRegistered: 'ERR No functions registered',
  noSuchLibrary: 'ERR Library not found',
  badKeyCount: 'ERR Bad number of keys provided',
  noSuchFunction: 'ERR Function not found',
  /** Redis has no such limit. */
  librariesTooLarge: (bytes: number): string =>
    `ERR function libraries exceed the total limit of ${bytes} bytes; delete or shrink a library`,
  unknownOption: (option: string): string => `ERR Unknown option given: ${option}`,
  restorePolicy: 'ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.',
  notAFunction: 'ERR given type is not a function',
  badFunctionPayload: 'ERR Failed loading library payload',

  // Scripts, functions, CONFIG and DEBUG
  scriptFlushMode: 'ERR SCRIPT FLUSH only support SYNC|ASYNC option',
  tooManyScriptKeys: "ERR Number of keys can't be greater than number of args",
  negativeScriptKeys: "ERR Number of keys can't be negative",
  noScript: 'NOSCRIPT No matching script. Please use EVAL.',
  noScriptToShow: 'NOSCRIPT No matching script.',
  noScriptRuns: 'NOTBUSY No scripts in execution right now.',
  scriptKilled: 'ERR Script killed by user with SCRIPT KILL...',
  scriptTooLong: (limitMs: number): string =>
    `ERR Script ended and rolled back: it ran for ${limitMs} ms (half of max-stall-ms) where it cannot be paused, such as in MULTI, a callback, a metamethod or one library call`,
  scriptTooLarge: withCause(
    'script_size',
    'OOM Script ended and rolled back: its commands and messages need more memory than this member allows; split the work into smaller scripts',
  ),
  scriptOutdated:
    "TRYAGAIN Script ended and rolled back: this member's role or data changed while the script was running",
  scriptTooComplex: 'ERR Error compiling script (new function): it needs too much time or memory',
  libraryTooComplex:
    'ERR Error registering functions: FUNCTION LOAD timeout, or not enough stack or memory',
  librariesTooSlow: (limitMs: number): string =>
    `ERR All libraries together would take more than ${limitMs} ms to load`,
  busyScript:
    'BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.',
  busyFunction:
    'BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.',
  noLua:
    'ERR This node has no interpreter for scripts: lua.wasm is missing. Run `npm run setup` where the node was installed, and restart it.',
  scriptBroke: 'ERR Script ended and rolled back: it ran out of stack or memory',
  invalidShebang: 'ERR Invalid script shebang',
  unknownScriptEngine: (name: string): string => `ERR Unexpected engine in script shebang: ${name}`,
  unknownShebangOption: (option: string): string => `ERR Unknown lua shebang option: ${option}`,
  unknownScriptFlag: (flag: string): string => `ERR Unexpected flag in script shebang: ${flag}`,
  scriptNotInCluster: "ERR Can not run script on cluster, 'no-cluster' flag is set.",
  writingScriptAtReplica: 'READONLY Can not run script with write flag on readonly replica.',
  writingScriptReadOnly: 'ERR Can not execute a script with write flag using *_ro command.',
  blockFromScript: (command: string): string =>
    `ERR ${command} command is not allowed with BLOCK option from scripts`,
  // Errors of redis.call
  unknownToScript: 'ERR Unknown Redis command called from script',
  scriptArity: 'ERR Wrong number of args calling Redis command from script',
  notFromScript: 'ERR This Redis command is not allowed from script',
  deniedToScript: (why: string): string => `ERR ACL failure in script: ${why}`,
  readOnlyScript: 'ERR Write commands are not allowed from read-only scripts.',
  scriptCrossSlot: 'ERR Script attempted to access keys that do not hash to the same slot',
  scriptMovingSlot:
    'TRYAGAIN A slot migration is blocking a command in this script; retry the script',
  scriptForeignSlot: 'ERR Script attempted to access a non local key in a cluster node',
  commandTooLargeForScript: 'ERR The command exceeds client-query-buffer-limit; split it',
  replyTooLargeForScript: withCause(
    'script_size',
    'ERR The reply is too large for a script: it exceeds the Lua memory limit; request fewer elements',
  ),
  functionFlushMode: 'ERR FUNCTION FLUSH only supports SYNC|ASYNC option',
  libraryNameMissing: 'ERR library name argument was not given',
  unknownArgument: (argument: string): string => `ERR Unknown argument ${argument}`,
  configSetFailed: (name: string, rule: string): string =>
    `ERR CONFIG SET failed (possibly related to argument '${name}') - ${rule}`,
  noConfigFile: 'ERR The server is running without a config file',
  resp3Only: 'ERR RESP2 is not supported by this command',
  wrongProtocolType:
    'ERR Wrong protocol type name. Please use one of the following: string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false',
  reloadOptions: 'ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.',
  cannotReload: 'ERR This member cannot rebuild its keyspace from the log now',

  // Server and cluster
  crossSlot: "CROSSSLOT Keys in request don't hash to the same slot",
  notAllowedInCluster: (name: string): string => `ERR ${name} is not allowed in cluster mode`,
  noMemoryToProxy:
    'ERR max number of clients reached: this replica has no memory for another proxied connection; connect to the primary',
  /** Redis has no such limit. Here, the logged effect of each pending entry repeats the names of its group and consumer. */
  tooManyForGroup:
    'ERR group name length multiplied by ID count exceeds the limit for one write; split the command',
  outOfMemory: MAXMEMORY_ERROR,
  /** Uses the OOM prefix, which clients already treat as "no more writes for now". */
  diskFull: withCause(
    'disk_full',
    'OOM command not allowed: too few disks of this shard have free space for the transaction log; delete keys or add storage. Reads and deletes still work.',
  ),
  tierFull: withCause(
    'tier_full',
    'OOM command not allowed: memory and the volume for cold values are both full; delete keys or enlarge the volume. Deletes still work.',
  ),
  /** Similar to Redis' min-replicas-max-lag: acknowledged writes have been waiting too long to reach a majority. */
  lossBound:
    'NOREPLICAS Writes are refused until a majority of members has stored the earlier writes: async-loss-bound-ms was exceeded.',
  readOnlyReplica: "READONLY You can't write against a read only replica.",
  following: 'READONLY This cluster follows another database; promote it to accept writes.',
  olderMembers:
    'ERR this command is refused until every member of the shard runs this version of Holdfast',
  loading: 'LOADING Redis is loading the dataset in memory',
  moved: (slot: number, endpoint: string): string => `MOVED ${slot} ${endpoint}`,
  invalidSlot: 'ERR Invalid slot',
  slotOutOfRange: 'ERR Invalid or out of range slot',
  slotRangeReversed: (first: number, last: number): string =>
    `ERR Start slot number ${first} is greater than end slot number ${last}`,
  unknownSlotMetric: 'ERR Unrecognized sort metric for ORDERBY.',
  slotLimitOutOfRange: 'ERR Limit has to lie in between 1 and 16384 (maximum number of slots).',
  repeatedSlotFilter: 'ERR Multiple filters of the same type are disallowed.',
  invalidClusterCursor: 'ERR Invalid cursor',
  cursorSlotMismatch: 'ERR Cursor slot mismatch with SLOT argument',
  slotRepeated: 'ERR SLOT option can only be specified once',
  invalidSlotCount: 'ERR Invalid slot or number of keys',
  unknownNode: (id: string): string => `ERR Unknown node ${id}`,
  nodeIsNoMaster: 'ERR The specified node is not a master',
  noClusterMode: 'ERR This instance has cluster support disabled',
  selectInCluster: 'ERR SELECT is not allowed in cluster mode',
  clusterDown: 'CLUSTERDOWN The cluster is down',
  clusterDownUnbound: 'CLUSTERDOWN Hash slot not served',
  clusterDownNoPrimary: 'CLUSTERDOWN Hash slot not served: this shard has no primary now',
  clusterDownPrimaryUnknown: "CLUSTERDOWN Hash slot not served: its shard's primary is not known",
  clusterDownStale: 'CLUSTERDOWN This replica cannot reach its primary',
  noKeyArguments: 'ERR The command has no key arguments',
  invalidKeyArguments: 'ERR Invalid arguments specified for command',
  invalidCommandSpecified: 'ERR Invalid command specified',
  invalidArity: 'ERR Invalid number of arguments specified for command',

  // Sentinel
  noSuchMaster: 'ERR No such master with that name',
  noQuorum: (usable: number): string =>
    `NOQUORUM ${usable} usable Sentinels. Not enough available Sentinels to reach the specified quorum for this master. Not enough available Sentinels to reach the majority and authorize a failover`,

  // Connections
  maxAgeNotInteger: 'ERR maxage is not an integer or out of range',
  maxAgeNotPositive: 'ERR maxage should be greater than 0',
  noAuth: 'NOAUTH Authentication required.',
  wrongPass: 'WRONGPASS invalid username-password pair or user is disabled.',
  noPasswordSet:
    'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?',
  /** Redis has no such limit. */
  tooManySubscriptions: withCause(
    'subscriptions',
    'ERR too many subscriptions on this node: max-subscription-bytes is reached',
  ),
  onlySubscribing: (name: string): string =>
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  noPermission: (why: string): string => `NOPERM ${why}`,
  helloSyntax: (option: string): string => `ERR Syntax error in HELLO option '${option}'`,
  helloNeedsAuth:
    'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time',
  invalidClientName: 'ERR Client names cannot contain spaces, newlines or special characters.',
  invalidLibraryInfo: (attribute: string): string =>
    `ERR ${attribute} cannot contain spaces, newlines or special characters.`,
  unrecognizedOption: (option: string): string => `ERR Unrecognized option '${option}'`,
  unknownClientType: (type: string): string => `ERR Unknown client type '${type}'`,
  invalidClientId: 'ERR Invalid client ID',
  clientIdNotPositive: 'ERR client-id should be greater than 0',
  noSuchClient: 'ERR No such client',
  monitorInMulti: "ERR MONITOR isn't allowed for DENY BLOCKING client",
  monitorReadsNothing: "ERR Replica can't interact with the keyspace",
  trackingTooManyPrefixes: (limit: number): string =>
    `ERR too many prefixes: the limit is ${limit} for one connection; use fewer, shorter prefixes`,
  trackingOneRedirect: 'ERR A client can only redirect to a single other client',
  trackingNoClient: 'ERR The client ID you want redirect to does not exist',
  trackingPrefixNeedsBroadcast: 'ERR PREFIX option requires BCAST mode to be enabled',
  trackingBroadcastSwitch:
    "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.",
  trackingBroadcastOption: 'ERR OPTIN and OPTOUT are not compatible with BCAST',
  trackingBothOptions: "ERR You can't specify both OPTIN mode and OPTOUT mode",
  trackingOptionSwitch:
    "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.",
  trackingPrefixOverlap: (prefix: string, other: string, isFormer: boolean): string =>
    `ERR Prefix '${prefix}' overlaps with ${isFormer ? 'an existing' : 'another provided'} prefix '${other}'. Prefixes for a single client must not overlap.`,
  cachingWithoutTracking:
    'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
  cachingYesNeedsOptIn:
    'ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.',
  cachingNoNeedsOptOut:
    'ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.',
  noLatencySamples: (event: string): string => `ERR No samples available for event '${event}'`,
  slowlogCount: 'ERR count should be greater than or equal to -1',
  genpassBits:
    'ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096',
  noSuchUser: (name: string): string => `ERR No such user '${name}'`,
  userNotFound: (name: string): string => `ERR User '${name}' not found`,
  unknownCategory: (name: string): string => `ERR Unknown category '${name}'`,
  commandNotFound: (name: string): string => `ERR Command '${name}' not found`,
  noProtocol: 'NOPROTO unsupported protocol version',
  protocolNotInteger: 'ERR Protocol version is not an integer or out of range',

  // Blocking commands
  timeoutNotInteger: 'ERR timeout is not an integer or out of range',
  pauseMode: 'ERR CLIENT PAUSE mode must be WRITE or ALL',
  timeoutNotFloat: 'ERR timeout is not a float or out of range',
  timeoutNegative: 'ERR timeout is negative',
  timeoutOutOfRange: 'ERR timeout is out of range',
  valueNotBetween: (least: number, most: number): string =>
    `ERR value is out of range, value must between ${least} and ${most}`,
  waitOnReplica:
    'ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica is configured to be writable (which is not the default) writes to replicas are just local and are not propagated.',
  waitAofOnReplica:
    'ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and are not propagated.',
  unblockedByClient: 'UNBLOCKED client unblocked via CLIENT UNBLOCK',
  unblockedByClose: 'UNBLOCKED the client closed its connection before the command started',
  unblockReason: 'ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR',
  unblockedByRole:
    'UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)',

  // Transactions
  nestedMulti: 'ERR MULTI calls can not be nested',
  execWithoutMulti: 'ERR EXEC without MULTI',
  discardWithoutMulti: 'ERR DISCARD without MULTI',
  watchInsideMulti: 'ERR WATCH inside MULTI is not allowed',
  notAllowedInMulti: 'ERR Command not allowed inside a transaction',
  execAborted: 'EXECABORT Transaction discarded because of previous errors.',
  execAbortedBecause: (error: string): string =>
    `EXECABORT Transaction discarded because of: ${error.replace(/^ERR /, '')}`,
  permissionsChanged: (denial: 'command' | 'key' | 'channel'): string => {
    const reason = {
      command: 'no permission to execute the command or subcommand',
      key: 'no permission to touch the specified keys',
      channel: 'no permission to access one of the channels used as arguments',
    }[denial];
    return `NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: ${reason}`;
  },
  noMemoryForRequest: withCause(
    'request_memory',
    'OOM too little free memory for a request of this size; retry, split it or give the member more memory',
  ),
  transactionTooBig: withCause(
    'request_size',
    'ERR Protocol error: transaction exceeds the query buffer limit (client-query-buffer-limit); split it or give the member more memory',
  ),
} as const;

/** The errors after which the connection is closed (Redis' networking.c). */
export const PROTOCOL_ERRORS = {
  inlineTooBig: 'ERR Protocol error: too big inline request',
  unbalancedQuotes: 'ERR Protocol error: unbalanced quotes in request',
  multibulkCountTooBig: 'ERR Protocol error: too big mbulk count string',
  invalidMultibulk: 'ERR Protocol error: invalid multibulk length',
  unauthenticatedMultibulk: 'ERR Protocol error: unauthenticated multibulk length',
  bulkCountTooBig: 'ERR Protocol error: too big bulk count string',
  expectedDollar: (got: string): string => `ERR Protocol error: expected '$', got '${got}'`,
  invalidBulk: 'ERR Protocol error: invalid bulk length',
  unauthenticatedBulk: 'ERR Protocol error: unauthenticated bulk length',
  /** Redis closes the connection without a reply here (client-query-buffer-limit). Holdfast reports the reason. */
  requestTooBig: withCause(
    'request_size',
    'ERR Protocol error: request exceeds the query buffer limit (client-query-buffer-limit); split it or give the member more memory',
  ),
} as const;

/** Returns the part of an argument that Redis quotes in an error: up to a zero byte, and at most `maxLength` characters. */
export function quotable(argument: string, maxLength = 128): string {
  return argument.slice(0, maxLength).split('\0', 1)[0];
}
