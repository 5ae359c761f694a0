import { isIP } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { type Address, silentLogger } from '../../base/io/index.ts'
import { createNodeNetwork, type NodeNetworkOptions } from '../../base/platform/index.ts'
import { passwordLogin, tokenLogin } from '../../kafka/client/index.ts'
import type { BrokerRoute } from '../topics/index.ts'
import { scramLogin } from './scram-login.ts'

export type SaslMechanism = 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'PLAIN'

export interface RemoteBrokers {
  /** TLS is used if one of them has `isSecure`. */
  readonly brokers: readonly Address[]
  /** Called for each connection with TLS, so that a new certificate needs no restart. */
  tls(): ConnectionOptions
  /** If `password` is a function, it returns tokens of an OpenID Connect provider. */
  readonly login: { readonly name: string; readonly password: string | (() => Promise<string>) } | undefined
  readonly sasl: SaslMechanism
}

/** Returns the route to brokers in other processes. */
export function remoteRoute({ brokers, tls, login, sasl }: RemoteBrokers): BrokerRoute {
  const connectTls: NodeNetworkOptions['connectTls'] = (options, host) =>
    process.getBuiltinModule('node:tls').connect({
      ...options,
      // Proxies in front of brokers route by this name, and Node sends none by itself.
      ...(isIP(host) === 0 && { servername: host }),
      ...tls(),
    })
  const isSecure = brokers.some((broker) => broker.isSecure)
  return {
    network: createNodeNetwork({ logger: silentLogger, isQuiet: true, ...(isSecure && { connectTls }) }),
    brokers,
    login() {
      if (login === undefined) return undefined
      const { name, password } = login
      if (typeof password !== 'string') return { ...tokenLogin(password), isRenewed: true }
      return sasl === 'PLAIN' ? passwordLogin(name, password) : scramLogin(sasl, name, password)
    },
  }
}
