import { type IpNetwork, migrateProblem } from '../../kafka/webhook-rules/index.ts'
import { acceptedAddresses, type EndpointClient } from '../../kafka/webhooks/index.ts'
import type { TargetRule } from '../../redis/server/index.ts'

/** Where MIGRATE of Redis may connect: the networks that the operator has listed. Names resolve as those of webhooks do. */
export function migrateTargets(
  allowed: readonly IpNetwork[],
  openEndpoints: (() => Pick<EndpointClient, 'resolve'> & { close(): void }) | undefined,
): TargetRule {
  const resolve = async (name: string): Promise<readonly string[]> => {
    const endpoints = openEndpoints?.()
    return (await endpoints?.resolve(name).finally(() => endpoints.close())) ?? []
  }
  return async (host) => {
    // Not even a name server hears of the host.
    if (allowed.length === 0)
      return { problem: 'start the servers with --webhook-allow-networks and the network of the target' }
    return await acceptedAddresses(host, resolve, (address) => migrateProblem(address, allowed))
  }
}
