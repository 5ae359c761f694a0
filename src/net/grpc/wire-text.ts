import { utf8Decode, utf8Encode } from '../../base/util/index.ts'

/** Milliseconds per unit of `grpc-timeout`. Source: grpc/doc/PROTOCOL-HTTP2.md, "TimeoutUnit". */
const timeoutUnits: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
}

/** Parses a `grpc-timeout` header ("1500m", "2S") to milliseconds. Returns undefined if it is malformed. */
export function parseTimeout(text: string): number | undefined {
  const unit = timeoutUnits[text.slice(-1)]
  const digits = text.slice(0, -1)
  if (unit === undefined || !/^[0-9]{1,8}$/.test(digits)) return undefined
  return Number(digits) * unit
}

/** Formats a `grpc-timeout` header: rounded up, in the finest unit that fits into eight digits. */
export function formatTimeout(timeoutMs: number): string {
  for (const unit of ['n', 'u', 'm', 'S', 'M']) {
    const count = Math.ceil(timeoutMs / (timeoutUnits[unit] as number))
    if (count < 100_000_000) return `${Math.max(0, count)}${unit}`
  }
  return `${Math.min(99_999_999, Math.ceil(timeoutMs / 3_600_000))}H`
}

const plainText = /^[\x20-\x24\x26-\x7e]*$/

/** Encodes text for the `grpc-message` trailer: UTF-8, with %XX for the percent sign and everything but printable ASCII. */
export function encodeGrpcMessage(text: string): string {
  if (plainText.test(text)) return text
  let encoded = ''
  for (const byte of utf8Encode(text)) {
    const isPlain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25
    encoded += isPlain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
  }
  return encoded
}

/** Decodes a `grpc-message` trailer. Invalid sequences stay as they are, as the specification demands. */
export function decodeGrpcMessage(encoded: string): string {
  if (!encoded.includes('%')) return encoded
  const bytes: number[] = []
  for (let i = 0; i < encoded.length; i++) {
    const digits = encoded.slice(i + 1, i + 3)
    if (encoded[i] === '%' && /^[0-9a-fA-F]{2}$/.test(digits)) {
      bytes.push(Number.parseInt(digits, 16))
      i += 2
    } else {
      bytes.push(encoded.charCodeAt(i))
    }
  }
  return utf8Decode(Uint8Array.from(bytes)) ?? encoded
}

/** Accepts application/grpc, also with a suffix (+proto) or parameters. */
export function isGrpcContentType(contentType: string | undefined): boolean {
  return contentType !== undefined && /^application\/grpc($|[+;])/.test(contentType)
}

/** The error text for an unknown method path, in the words of grpc-go. A path without two parts is malformed. */
export function unknownMethodText(path: string, hasService: (service: string) => boolean): string {
  const slash = path.lastIndexOf('/')
  if (!path.startsWith('/') || slash <= 0) return `malformed method name: ${JSON.stringify(path)}`
  const [service, method] = [path.slice(1, slash), path.slice(slash + 1)]
  return hasService(service)
    ? `unknown method ${method} for service ${service}`
    : `unknown service ${service}`
}
