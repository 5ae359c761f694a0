import { QuorateError } from '../../base/util/index.ts'
import type { RegistryAddress, RemoteRegistry } from './http.ts'

/**
 * Parses a list of URLs that commas separate. They may have a user and a password, which errors leave out. Error:
 * `address-invalid`.
 */
export function readRegistryUrls(list: string, name: string): Pick<RemoteRegistry, 'addresses' | 'login'> {
  let login: RemoteRegistry['login']
  const addresses = list.split(',').map((given): RegistryAddress => {
    const text = given.trim()
    const url = URL.parse(text.includes('://') ? text : `http://${text}`)
    if (url === null || !/^https?:$/.test(url.protocol) || `${url.search}${url.hash}` !== '')
      throw new QuorateError('address-invalid', `${name} must be URLs such as http://HOST:8081`)
    if (url.username !== '') login = { name: unescaped(url.username), password: unescaped(url.password) }
    const isSecure = url.protocol === 'https:'
    const port = Number(url.port || (isSecure ? 443 : text.includes('://') || /:80\b/.test(text) ? 80 : 8081))
    const host = url.hostname.replace(/^\[|\]$/g, '')
    return {
      text: `${url.hostname}:${port}`,
      isSecure,
      at: { host, port },
      root: url.pathname.replace(/\/+$/, ''),
    }
  })
  return { addresses, login }
}

/** Returns the addresses of Quorate's own registry, which is served on the ports for etcd clients. */
export function registryOfMembers(endpoints: readonly Omit<RegistryAddress, 'root'>[]): RegistryAddress[] {
  return endpoints.map((endpoint) => ({ ...endpoint, root: '/schema-registry' }))
}

function unescaped(text: string): string {
  return process.getBuiltinModule('node:querystring').unescape(text)
}
