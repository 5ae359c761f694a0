import { emptyBytes, QuorateError } from '../../base/util/index.ts'
import { decodeMembersViewResponse } from '../../etcd/codec/index.ts'
import { findAddresses, isLoopback, type ServedAddress } from '../../sdk/client/index.ts'
import type { ClientArguments } from './client-arguments.ts'
import { atFirstMember, endpointOf, endpointsOf } from './member-flags.ts'

/**
 * Asks the endpoints where the cluster serves a protocol. A client that `sendsPassword` and reaches the endpoints with TLS
 * gets no address of another machine without TLS. Errors: those of `findAddresses`; `flag-invalid`.
 */
export async function servedAddresses(
  args: ClientArguments,
  protocol: 'kafka' | 'redis',
  sendsPassword: boolean,
): Promise<readonly ServedAddress[]> {
  const endpoints = endpointsOf(args).map((text) => endpointOf(args, text))
  const all = await findAddresses(protocol, {
    endpoints,
    view: () =>
      atFirstMember(args, async (member) =>
        decodeMembersViewResponse(await member.call('/quorate.Members/View', emptyBytes)),
      ),
  })
  if (!sendsPassword || !endpoints.some(({ isSecure }) => isSecure)) return all
  const safe = all.filter(({ isSecure, host }) => isSecure || isLoopback(host))
  if (safe.length > 0) return safe
  const flag = protocol === 'kafka' ? '--brokers' : '--endpoints'
  const advice = `To send it anyway, give ${flag} with that address, and no files for TLS`
  throw new QuorateError('flag-invalid', `${all[0]?.url} has no TLS to protect the password. ${advice}`)
}
