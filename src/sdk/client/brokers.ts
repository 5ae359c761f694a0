import type { Address } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'

const defaultPort = 9092

/**
 * Reads the addresses of Kafka brokers: alone, in a list, or separated by commas. As in the flags of a server, `SSL://` and
 * `SASL_SSL://` turn TLS on, and `PLAINTEXT://` and `SASL_PLAINTEXT://` turn it off. Error: `address-invalid`.
 */
export function readBrokers(given: unknown, name: string, isSecureDefault = false): readonly Address[] {
  const texts = [given].flat().flatMap((one: unknown) => (typeof one === 'string' ? one.split(',') : ['']))
  if (texts.length === 0) throw new QuorateError('address-invalid', `${name} has no address`)
  return texts.map((text) => {
    const [, scheme = '', rest] =
      /^(?:(kafka|(?:sasl_)?(?:plaintext|ssl)):\/\/)?(.*)$/is.exec(text.trim()) ?? []
    const url = URL.parse(`kafka://${rest}`)
    if (url === null || url.hostname === '' || url.href.replace(/\/$/, '') !== `kafka://${url.host}`)
      throw new QuorateError('address-invalid', `${name}: "${text}" is no address of the form HOST:PORT`)
    const host = url.hostname.replace(/^\[|\]$/g, '')
    const isSecure = /ssl$/i.test(scheme) || (isSecureDefault && !/plaintext$/i.test(scheme))
    return { host, port: Number(url.port || defaultPort), ...(isSecure && { isSecure }) }
  })
}
