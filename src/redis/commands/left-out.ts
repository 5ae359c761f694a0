// The commands of current Redis and Valkey that a Redis port of Quorate lacks. They have no records: a library that looks for a
// feature in COMMAND must not find it there.

/** Names of commands, with the reason why they are missing. Subcommands are written as in COMMAND LIST. */
const rows: readonly (readonly [names: string, reason: string])[] = [
  [
    'VADD VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER VRANGE VREM VSETATTR VSIM',
    'Quorate leaves out vector sets',
  ],
  [
    'ARCOUNT ARDEL ARDELRANGE ARGET ARGETRANGE ARGREP ARINFO ARINSERT ARLASTITEMS ARLEN ARMGET ARMSET ARNEXT AROP ' +
      'ARRING ARSCAN ARSEEK ARSET',
    'Quorate leaves out arrays',
  ],
  ['FT.SUGADD FT.SUGDEL FT.SUGGET FT.SUGLEN', 'Quorate leaves out suggestions. Use a prefix query'],
  ['FT.SYNADD FT.SYNDUMP FT.SYNUPDATE', 'Quorate leaves out synonyms'],
  [
    'FT.SPELLCHECK FT.DICTADD FT.DICTDEL FT.DICTDUMP',
    'Quorate leaves out spelling correction and its dictionaries',
  ],
  ['FT.EXPLAIN FT.EXPLAINCLI FT.PROFILE', 'Quorate does not show the plans of queries'],
  ['FT.HYBRID', 'Quorate leaves out the fusion of two rankings. Use FT.AGGREGATE with KNN and ADDSCORES'],
  [
    'FT.ADD FT.DEL FT.DROP FT.GET FT.MGET',
    'Redis has deprecated it. Use the commands of hashes, and FT.DROPINDEX',
  ],
  ['HOTKEYS', 'Quorate does not measure the load of single keys. OBJECT FREQ shows how often one is used'],
  ['COMMANDLOG', 'Quorate records only slow commands. Use SLOWLOG'],
  ['CLUSTERSCAN', 'a cursor belongs to one node. Use SCAN at each primary'],
  ['TRIMSLOTS', 'Quorate moves slots itself'],
  [
    'SENTINEL',
    'this port serves data. Sentinel has the port of --listen-redis-sentinel-urls: by default 26379 on a single node, ' +
      'and 26380 to 26382 with "quorate cluster"',
  ],
  ['CLIENT|CAPA', 'every node accepts writes, so none redirects a client to a primary'],
  ['CLIENT|IMPORT-SOURCE', 'Quorate has no import mode. Use "quorate import"'],
  ['SCRIPT|SHOW', 'all users share the script cache, and a script may hold secrets'],
]

const reasons: ReadonlyMap<string, string> = new Map(
  rows.flatMap(([names, reason]) => names.split(' ').map((name) => [name, reason])),
)
const modulePrefix = /^(BF|CF|CMS|TOPK|TDIGEST|TS)\./
const searchPrefix = /^_?FT\./
const noSuchSearch = 'Quorate leaves out this search command'
const noModules = 'Quorate leaves out the modules of Redis, such as time series and Bloom filters'
/** No name in this file is longer. */
const nameSizeMax = 32

/** Returns why Quorate lacks a command, whose `name` is in any letter case. Undefined if it knows no reason. */
export function whyLeftOut(name: string): string | undefined {
  const upper = name.slice(0, nameSizeMax).toUpperCase()
  if (modulePrefix.test(upper)) return noModules
  return reasons.get(upper) ?? (searchPrefix.test(upper) ? noSuchSearch : undefined)
}
