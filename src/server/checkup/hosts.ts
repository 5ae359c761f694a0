import type { Checkup } from './contract.ts'

export function isLoopback(host: string): boolean {
  return /^(?:localhost|::1|(?:::ffff:)?127(?:\.\d+){3})$/i.test(host)
}

/** No other machine can reach the cluster, as far as its nodes tell. */
export function isOnLoopback({ nodes }: Checkup): boolean {
  return nodes.every(
    ({ facts }) => typeof facts === 'string' || facts.listeners.every(({ host }) => isLoopback(host)),
  )
}

export function addressText({ host, port }: { readonly host: string; readonly port: number }): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}
