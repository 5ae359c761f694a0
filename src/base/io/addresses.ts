import type { Address } from './network.ts'

/** Returns the address that clients should use for a listener. An advertised port 0 stands for the listener's own port. */
export function advertisedAs(listening: Address, advertised: Address | undefined): Address {
  return advertised === undefined ? listening : { ...advertised, port: advertised.port || listening.port }
}

export function isLoopback({ host }: Pick<Address, 'host'>): boolean {
  return host === 'localhost' || host === '::1' || host.startsWith('127.')
}
