import type { Logger, Network } from '../../base/io/index.ts'
import { createNodeNetwork, type TlsServer } from '../../base/platform/index.ts'
import { QuorateError } from '../../base/util/index.ts'

/** A network with TLS, which a listener can make optional. Webhooks connect to other members in the same way. */
export function secureNetwork(tls: TlsServer, logger: Logger): Network {
  const secure = createNodeNetwork({
    logger,
    acceptTls: (socket, onSecure) => tls.accept(socket, onSecure),
    connectTls: (options, host) => tls.connect(options, host),
  })
  const either = createNodeNetwork({
    logger,
    acceptTls: (socket, onReady) => tls.acceptWithOrWithoutTls(socket, onReady),
  })
  return {
    listen: (address, onConnection) =>
      (address.isTlsOptional ? either : secure).listen(address, onConnection),
    connect: (address, timeoutMs) => secure.connect(address, timeoutMs),
  }
}

/** The network for members. It uses TLS for addresses that ask for it, and `plain` for all others. */
export function peerNetwork(plain: Network, tls: TlsServer | undefined, logger: Logger): Network {
  if (tls === undefined) {
    return {
      listen: (address, onConnection) => plain.listen(address, onConnection),
      async connect(address, timeoutMs) {
        if (!address.isSecure) return plain.connect(address, timeoutMs)
        const text = `${address.host}:${address.port} needs TLS, and this member has no --peer-cert-file`
        throw new QuorateError('connect-failed', text)
      },
    }
  }
  const secure = secureNetwork(tls, logger)
  return {
    listen(address, onConnection) {
      const network = address.isTlsOptional || address.isSecure ? secure : plain
      return network.listen(address, onConnection)
    },
    connect: (address, timeoutMs) => (address.isSecure ? secure : plain).connect(address, timeoutMs),
  }
}
