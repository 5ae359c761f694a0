import type { Address } from './network.ts'

/** The address for clients of a listener. An advertised port 0 stands for that of the listener. */
export function advertisedAs(listening: Address, advertised: Address | undefined): Address {
  return advertised === undefined ? listening : { ...advertised, port: advertised.port || listening.port }
}

export function isLoopback({ host }: Pick<Address, 'host'>): boolean {
  return host === 'localhost' || host === '::1' || host.startsWith('127.')
}
