import { QuorateError } from '../../base/util/index.ts'

/** The client address of a member. */
export interface Endpoint {
  /** The address as errors show it: "host:port", or the path of a Unix socket. */
  readonly text: string
  readonly isSecure: boolean
  readonly at: { readonly host: string; readonly port: number } | { readonly path: string }
}

const defaultPort = 2379
const forms = 'HOST:PORT, http://HOST:PORT, https://HOST:PORT or unix:PATH'

/** Reads addresses as etcd's tools take them: alone, in a list, or separated by commas. Errors: `address-invalid`. */
export function readEndpoints(given: unknown, isSecure: boolean): readonly Endpoint[] {
  const list = Array.isArray(given) ? given : [given]
  const texts = list.flatMap((one: unknown) =>
    one instanceof URL ? [one.href] : typeof one === 'string' ? one.split(',') : [undefined],
  )
  if (texts.length === 0) throw invalid('there is no address to connect to')
  return texts.map((text) => {
    if (text === undefined) throw invalid(`an address is a string of the form ${forms}`)
    return readEndpoint(text.trim(), isSecure)
  })
}

function readEndpoint(text: string, isSecure: boolean): Endpoint {
  const socket = /^(unixs?):(?:\/\/)?(.+)$/.exec(text)
  if (socket !== null) {
    const path = socket[2] as string
    return { text: path, isSecure: isSecure || socket[1] === 'unixs', at: { path } }
  }
  const url = URL.parse(text.includes('://') ? text : `http://${text}`)
  const isAddress =
    url !== null &&
    ['http:', 'https:'].includes(url.protocol) &&
    url.hostname !== '' &&
    url.pathname === '/' &&
    `${url.username}${url.password}${url.search}${url.hash}` === ''
  if (!isAddress) throw invalid(`"${text}" is no address of the form ${forms}`)
  // The port is read from the text, because `URL` omits port 80 of http and port 443 of https.
  const named = /:(\d+)\/?$/.exec(text)?.[1]
  const port = named === undefined ? defaultPort : Number(named)
  return {
    text: `${url.hostname}:${port}`,
    isSecure: isSecure || url.protocol === 'https:',
    at: { host: url.hostname.replace(/^\[|\]$/g, ''), port },
  }
}

function invalid(text: string): QuorateError {
  return new QuorateError('address-invalid', text)
}
