import { QuorateError } from '../../base/util/index.ts'
import { type Context, type Contexts, contextNamed, defaultContext, type Variables } from './contexts.ts'

/** The addresses that the user has given for a command. */
export interface Servers {
  /** `endpoints` serve etcd's API, and tell the addresses of the other protocols. */
  readonly kind: 'endpoints' | 'brokers'
  readonly text: string
  /** The environment variable that the addresses come from, if any. */
  readonly variable?: string
}

/** Where a command goes. */
export interface Target {
  /** Undefined: the default endpoint, which is on this machine. */
  readonly servers: Servers | undefined
  /** Defaults for the flags of the login and of TLS. */
  readonly defaults: Context
}

interface TargetSources {
  readonly flag: (name: string) => string | undefined
  readonly variables: Variables
  readonly takesBrokers: boolean
  /** Reads the saved contexts. It is called only if a context is needed, so that a damaged file stops no other command. */
  readonly saved: () => Contexts
}

export const addressVariables = [
  ['brokers', 'QUORATE_BROKERS'],
  ['endpoints', 'QUORATE_ENDPOINTS'],
  ['endpoints', 'ETCDCTL_ENDPOINTS'],
] as const

/**
 * Flags win over variables, and those over a context. The current context counts only if nothing else names a server, so that its
 * credentials never go to another one. Error: `flag-invalid`.
 */
export function chooseTarget(sources: TargetSources): Target {
  const { flag, variables, takesBrokers } = sources
  const kinds = takesBrokers ? (['brokers', 'endpoints'] as const) : (['endpoints'] as const)
  const serversIn = (read: (kind: Servers['kind']) => string | undefined): Servers | undefined =>
    kinds.flatMap((kind) => [read(kind) ?? []].flat().map((text) => ({ kind, text })))[0]
  const [ofVariable] = addressVariables.flatMap(([kind, variable]): Servers[] => {
    const text = variables[variable]
    return text && (takesBrokers || kind === 'endpoints') ? [{ kind, text, variable }] : []
  })
  const given = serversIn(flag) ?? ofVariable
  const wanted = flag('context')
  if (wanted === undefined && given !== undefined) return { servers: given, defaults: {} }
  if (given?.variable !== undefined)
    throw new QuorateError('flag-invalid', `--context and ${given.variable} both name a cluster: drop one`)
  const saved = sources.saved()
  const name = wanted ?? (variables.QUORATE_CONTEXT || saved.current || defaultContext)
  const context = contextNamed(saved, name)
  if (context === undefined) return { servers: given, defaults: {} }
  const servers = given ?? serversIn((kind) => context[kind])
  if (servers === undefined)
    throw new QuorateError('flag-invalid', `the context "${name}" has no endpoints, which this command needs`)
  return { servers, defaults: defaultsOf(context, sources) }
}

/** Returns the defaults from a context. Its password is dropped for another user, and its key for another certificate. */
function defaultsOf(context: Context, { flag, variables }: TargetSources): Context {
  const { endpoints: _, brokers: __, ...defaults } = context
  const user = flag('user') ?? (variables.QUORATE_USER || undefined)
  if (user !== undefined) delete defaults.user
  if (variables.QUORATE_PASSWORD || (user ?? context.user) !== context.user) delete defaults['password-file']
  if (flag('cert-file') !== undefined) delete defaults['key-file']
  return defaults
}
