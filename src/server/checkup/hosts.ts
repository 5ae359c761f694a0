import type { Checkup } from './contract.ts'

export function isLoopback(host: string): boolean {
  return /^(?:localhost|::1|(?:::ffff:)?127(?:\.\d+){3})$/i.test(host)
}

/** Whether all nodes that report facts listen only on loopback addresses. */
export function isOnLoopback({ nodes }: Checkup): boolean {
  return nodes.every(
    ({ facts }) => typeof facts === 'string' || facts.listeners.every(({ host }) => isLoopback(host)),
  )
}

export function addressText({ host, port }: { readonly host: string; readonly port: number }): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}
