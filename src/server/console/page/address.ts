/** What the part of an address after "#" says: `#word/name?option=value`. It is all that a bookmark keeps of a screen. */
export interface Address {
  readonly word: string
  /** Decoded. Undefined if there is none, or if it is damaged. */
  readonly name: string | undefined
  readonly options: URLSearchParams
}

export function parseAddress(hash: string): Address {
  const [, word = '', name, query] = /^#?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(hash) ?? []
  const options = new URLSearchParams(query)
  try {
    return { word, name: name === undefined ? undefined : decodeURIComponent(name), options }
  } catch {
    return { word, name: undefined, options }
  }
}

/** The text for a link. Options that are undefined or empty are left out. */
export function addressText(
  word: string,
  name?: string,
  options: Readonly<Record<string, string | number | undefined>> = {},
): string {
  const query = new URLSearchParams()
  for (const [option, value = ''] of Object.entries(options))
    if (value !== '') query.set(option, String(value))
  return `#${word}${name === undefined ? '' : `/${encodeURIComponent(name)}`}${query.size === 0 ? '' : `?${query}`}`
}
