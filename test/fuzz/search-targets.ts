import { bytesFromLatin1, finish, latin1FromBytes } from '../../src/base/util/index.ts'
import { writeReply } from '../../src/redis/codec/index.ts'
import { createIndex, parseDefinition } from '../../src/redis/search/index.ts'
import { blobOf, hashOf, IndexedKeys } from '../support/indexed-keys.ts'
import type { FuzzTarget } from './target.ts'

const vector = 'VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2'
const definitions = [
  `SCHEMA t TEXT WEIGHT 2 SORTABLE INDEXEMPTY g TAG SEPARATOR ; INDEXMISSING n NUMERIC p GEO v ${vector}`,
  'ON JSON PREFIX 1 a: LANGUAGE german SCORE 0.5 STOPWORDS 1 x NOHL SCHEMA $.a[*] AS a TAG',
  'FILTER @n>1 LANGUAGE_FIELD t SCORE_FIELD n SCHEMA t TEXT NOSTEM',
]
const queries = [
  'hello -(big|"small world") ~@t:wor* *llo %%wrld%% w\'h?l*\' 1.5 @t:""',
  '(@t|t:(hello world)=>{$slop:1; $inorder:true; $weight:0.5}) | ismissing(@g)',
  '@g:{a\\ b | "c" | d* | $w} @n:[(1 +inf] @n!=-$n @p:[1 2 30 km]',
  '(@v:[VECTOR_RANGE 9 $v]=>{$yield_distance_as:d})=>[KNN $n @v $v EF_RUNTIME 5 AS e]',
]
const options = [
  'hello WITHSCORES SCORER TFIDF SLOP 1 INORDER LIMIT 0 5 RETURN 3 t AS u INKEYS 1 a INFIELDS 1 t',
  '* SORTBY n DESC WITHSORTKEYS FILTER n (0 inf GEOFILTER p 1 2 3 mi TIMEOUT 5 LANGUAGE french DIALECT 3',
  '* ADDSCORES LOAD 1 @t GROUPBY 1 @g REDUCE SUM 1 @n AS s WITHCURSOR COUNT 1 MAXIDLE 5',
]
const document = hashOf({ t: 'hello small world', g: 'a b;c', n: '2', p: '1,2', v: blobOf(1) })

/** The parsers of search indexes. They return a refusal as a value, so any exception is a finding. */
export function searchTargets(): FuzzTarget[] {
  const keys = new IndexedKeys(definitions[0] as string, {
    openCount: 2,
    openBytes: 1e9,
    sealedCount: 9,
    sealedBytes: 1e9,
  })
  for (const key of ['a', 'b', 'c']) keys.set(key, document)
  keys.settle()
  const parameters = ['PARAMS', '6', 'w', 'c', 'n', '2', 'v', blobOf(2)]
  const target = (name: string, seeds: readonly string[], read: (text: string) => unknown): FuzzTarget => ({
    name,
    seeds: seeds.map(bytesFromLatin1),
    read: (input) => read(latin1FromBytes(input)),
    refusals: [],
  })
  return [
    target('search.definition', definitions, (text) => {
      const definition = parseDefinition(text.split(' '))
      if ('error' in definition) return definition
      const index = createIndex(definition, { seed: 1 })
      finish(index.update('a', document))
      return [index.documentCount, index.failureCount]
    }),
    target('search.query', queries, (text) =>
      ['1', '2'].map((dialect) => keys.search([text, 'DIALECT', dialect, ...parameters])),
    ),
    target('search.options', options, (text) =>
      [keys.search(text.split(' ')), keys.aggregate(text.split(' '))].map((reply) =>
        writeReply(reply, 3).slice(0, 8),
      ),
    ),
  ]
}
