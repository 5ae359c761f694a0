/** Schema registries, by the flags that name them. Errors: `flag-invalid`, `address-invalid`. */
import type { Time } from '../../base/io/index.ts'
import {
  callOverHttp,
  type RegistryCall,
  type RemoteRegistry,
  readRegistryUrls,
  registryOfMembers,
} from '../../schemas/client/index.ts'
import { type ClientArguments, invalid } from './client-arguments.ts'
import { endpointOf, endpointsOf, loginOf } from './member-flags.ts'

/** Returns the registry of `--schema-registry`, or else of the endpoints. Only the endpoints get the password of `--user`. */
export function clusterRegistry(args: ClientArguments, time: Time): RegistryCall {
  const url = args.text('schema-registry')
  if (url === undefined && args.servers !== undefined && args.servers.kind !== 'endpoints')
    throw invalid('with brokers in place of endpoints, give --schema-registry')
  const named = url === undefined ? undefined : readRegistryUrls(url, '--schema-registry')
  const addresses =
    named?.addresses ?? registryOfMembers(endpointsOf(args).map((text) => endpointOf(args, text)))
  const login = named === undefined ? loginOf(args, '') : named.login
  return awaitedCall({ addresses, login, tls: tlsOf(args, '') }, time)
}

/** Returns the registry of `--from`, with the login and the TLS files of the `--from-` flags. */
export function sourceRegistry(args: ClientArguments, time: Time): RegistryCall {
  const url = args.text('from')
  if (!url) throw invalid('--from is missing: the URL of a schema registry')
  const { addresses, login } = readRegistryUrls(url, '--from')
  return awaitedCall({ addresses, login: loginOf(args, 'from-') ?? login, tls: tlsOf(args, 'from-') }, time)
}

function tlsOf(args: ClientArguments, prefix: string): RemoteRegistry['tls'] {
  return () => ({ ...args.tlsFiles(prefix), allowPartialTrustChain: true })
}

/** Returns a call that keeps the process alive while it is pending, which the sockets of the client do not. */
function awaitedCall(registry: RemoteRegistry, time: Time): RegistryCall {
  const call = callOverHttp(registry)
  return (request) => {
    const timer = time.startTimer(2 ** 31 - 1, () => undefined)
    return call(request).finally(() => timer.cancel())
  }
}
