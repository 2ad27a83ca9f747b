/** The CloudWatch metrics that count the reads or writes of JSON and search, with patterns for the command names. */
export const MODULE_COMMAND_METRICS: readonly (readonly [name: string, pattern: string])[] = [
  ['JsonBasedGetCmds', 'json.(arrindex|debug.*|m?get|objkeys|resp|type|.*len)'],
  [
    'JsonBasedSetCmds',
    'json.(.*append|arr(insert|pop|trim)|clear|del|forget|merge|m?set|num.*|toggle)',
  ],
  [
    'SearchBasedGetCmds',
    'ft.(_.*|aggregate|config|cursor|.*dump|explain.*|m?get|info|profile|search|spellcheck|sug(get|len)|tagvals)',
  ],
  [
    'SearchBasedSetCmds',
    'ft.(alias.*|alter|create|del|dict(add|del)|dropindex|sug(add|del)|synupdate)',
  ],
];
