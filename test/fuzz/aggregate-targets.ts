import { bytesFromLatin1, latin1FromBytes } from '../../src/base/util/index.ts'
import { aggregate, type Doc } from '../support/aggregations.ts'
import type { FuzzTarget } from './target.ts'

const docs: readonly Doc[] = [
  { key: 'a', n: 1.5, t: 1e9, s: 'red, green', g: '1.5,2', terms: ['red'] },
  { key: 'b', n: -2, t: 0, s: '', g: '3,4' },
]

const expressions = [
  "case(exists(@m) && !(@n >= $p || @s != 'a\\'b'), -1e3 ^ 2 % 7, substr(upper(@s), -2, 1))",
  "parsetime(timefmt(month(@t), '%c %-j %V'), '%a %b %e %T %Y') + geodistance(@g, 1, .5)",
  'split(format("%s;%%%s", matched_terms(2), contains(@s, "e")), ";", " ")',
]

const pipelines = [
  'LOAD 4 @__key $.a AS a APPLY split(@s) AS l GROUPBY 2 @l @n REDUCE COUNT 0 REDUCE TOLIST 1 @t AS t SORTBY 1 @t',
  'LOAD * FILTER @n<9 SORTBY 4 @n DESC @s ASC MAX 5 LIMIT 1 2',
  'GROUPBY 0 REDUCE QUANTILE 2 n 0.5 REDUCE FIRST_VALUE 4 s BY n DESC REDUCE RANDOM_SAMPLE 2 n 1 REDUCE STDDEV 1 n',
  'GROUPBY 1 @s REDUCE COLLECT 11 FIELDS 2 @n @t DISTINCT SORTBY 1 @n LIMIT 0 1 AS c',
]

/** The steps and expressions of FT.AGGREGATE are parsed, planned and run. A refusal is a value, so nothing may be thrown. */
export function aggregateTargets(): FuzzTarget[] {
  const target = (name: string, seeds: string[], argsOf: (text: string) => string[]): FuzzTarget => ({
    name,
    seeds: seeds.map(bytesFromLatin1),
    read: (input) => aggregate(argsOf(latin1FromBytes(input)), docs, { parameter: () => '1' }),
    refusals: [],
    judge: (reply: unknown) =>
      typeof reply === 'string' && !/^ERR \S/.test(reply) ? 'has no reason' : undefined,
  })
  return [
    target('aggregate.expression', expressions, (text) => ['APPLY', text, 'AS', 'result']),
    target('aggregate.pipeline', pipelines, (text) => text.split(' ')),
  ]
}
