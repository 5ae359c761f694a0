// The arguments of a VECTOR field, after its type.
import {
  elementTypes,
  hnswDefaults,
  metrics,
  problemWithOptions,
  type VectorOptions,
} from '../vectors/index.ts'
import { Arguments, badArgument, shown } from './arguments.ts'
import { Refused, unsupported } from './limits.ts'

/** An index grows as it needs, so these have no effect. */
const sizeHints = ['INITIAL_CAP', 'BLOCK_SIZE']
const unsupportedOptions = ['COMPRESSION', 'RERANK', 'TRAINING_THRESHOLD']

export function parseVectorOptions(outer: Arguments): VectorOptions {
  const algorithm = outer.keyword('vector similarity algorithm')
  if (algorithm === 'SVS-VAMANA') throw unsupported('The algorithm SVS-VAMANA')
  if (algorithm !== 'FLAT' && algorithm !== 'HNSW')
    throw badArgument('vector similarity algorithm', 'Unknown argument')
  const args = new Arguments(outer.list('vector similarity number of parameters'))
  const hnsw = algorithm === 'HNSW' ? { ...hnswDefaults } : undefined
  let type: VectorOptions['type'] | undefined
  let metric: VectorOptions['metric'] | undefined
  let dimensions: number | undefined
  const subject = `vector similarity ${algorithm} index`
  while (args.hasMore()) {
    const name = args.keyword(subject)
    const option = `${subject} \`${name}\``
    if (name === 'TYPE') type = oneOf(elementTypes, args, option)
    else if (name === 'DISTANCE_METRIC') metric = oneOf(metrics, args, option)
    else if (name === 'DIM') dimensions = args.integer(option)
    else if (sizeHints.includes(name)) args.integer(option)
    else if (hnsw && name === 'M') hnsw.m = args.integer(option)
    else if (hnsw && name === 'EF_CONSTRUCTION') hnsw.efConstruction = args.integer(option)
    else if (hnsw && name === 'EF_RUNTIME') hnsw.efRuntime = args.integer(option)
    else if (hnsw && name === 'EPSILON') hnsw.epsilon = args.number(option, 0)
    else if (unsupportedOptions.includes(name)) throw unsupported(`The vector option ${name}`)
    else throw new Refused(`Bad arguments for algorithm ${algorithm}: ${shown(name)}`)
  }
  const missing = (name: string): never => {
    throw new Refused(
      `Missing mandatory parameter: cannot create ${algorithm} index without specifying ${name} argument`,
    )
  }
  const options = {
    type: type ?? missing('TYPE'),
    dimensions: dimensions ?? missing('DIM'),
    metric: metric ?? missing('DISTANCE_METRIC'),
    hnsw,
  }
  const problem = problemWithOptions(options)
  if (problem !== undefined) throw badArgument(subject, problem)
  return options
}

function oneOf<Name extends string>(names: readonly Name[], args: Arguments, option: string): Name {
  const keyword = args.keyword(option)
  const name = names.find((name) => name === keyword)
  if (name === undefined) throw badArgument(option, 'Unknown argument')
  return name
}
