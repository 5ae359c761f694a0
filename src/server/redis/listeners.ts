import type { Address, Logger, Network } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { RedisServer } from '../../redis/server/index.ts'

/** A port whose address the nodes tell their clients. */
export interface AdvertisedPort {
  readonly addresses: readonly Address[]
  /** Whether an address in use is an error. */
  readonly isRequired: boolean
  /** Port 0 stands for that of the first listener. */
  readonly advertised: Address
}

export interface Networks {
  readonly network: Network
  /** For addresses with TLS. */
  readonly secureNetwork?: Network | undefined
  readonly logger: Logger
}

/** Resolves with the addresses that were free. Errors: `address-in-use`, `address-invalid`. */
export async function listen(
  server: RedisServer,
  { addresses, isRequired }: Pick<AdvertisedPort, 'addresses' | 'isRequired'>,
  { logger, network, secureNetwork }: Networks,
): Promise<readonly Address[]> {
  const listening: Address[] = []
  for (const address of addresses) {
    try {
      const listener = await server.listen(
        address,
        (address.isSecure || address.isTlsOptional) && secureNetwork ? secureNetwork : network,
      )
      listening.push({ ...listener.address, ...(address.isSecure && { isSecure: true }) })
    } catch (error) {
      if (isRequired || !isQuorateError(error, 'address-in-use')) throw error
      logger.log('info', 'not-serving-redis', { cause: error.message })
    }
  }
  return listening
}
