import { type Address, silentLogger } from '../../base/io/index.ts'
import { createNodeNetwork, createNodeTime, readPassword } from '../../base/platform/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { type ClientLogin, KafkaClient, passwordLogin, tokenLogin } from '../../kafka/client/index.ts'
import { scramLogin } from '../../sdk/messaging/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { servedAddresses } from '../shared/served-addresses.ts'

const defaultPort = 9092
const mechanisms = ['SCRAM-SHA-256', 'SCRAM-SHA-512', 'PLAIN', 'OAUTHBEARER'] as const

/** Errors: `flag-invalid`, `address-invalid`, and those of `servedAddresses`. */
export async function openKafkaClient(args: ClientArguments): Promise<KafkaClient> {
  const [login, files, timeoutMs] = [loginOf(args), args.tlsFiles(), args.timeoutMs]
  const { brokers, isSecure } = await findBrokers(args, login)
  return new KafkaClient({
    network: createNodeNetwork({
      logger: silentLogger,
      connectTls: isSecure
        ? (options) =>
            process
              .getBuiltinModule('node:tls')
              .connect({ ...options, ...files, allowPartialTrustChain: true })
        : undefined,
    }),
    time: createNodeTime(),
    clientId: 'quorate',
    brokers,
    login: () => login,
    timeoutMs,
  })
}

/** Returns the brokers and whether they use TLS. The cluster advertises that; with `--brokers`, any TLS file turns it on. */
async function findBrokers(
  args: ClientArguments,
  login: ClientLogin | undefined,
): Promise<{ readonly brokers: readonly Address[]; readonly isSecure: boolean }> {
  const { servers } = args
  if (servers?.kind === 'brokers')
    return { brokers: brokersOf(servers.text), isSecure: args.tlsFiles() !== undefined }
  const sendsSecret = ['PLAIN', 'OAUTHBEARER'].includes(login?.mechanism ?? '')
  try {
    const brokers = await servedAddresses(args, 'kafka', sendsSecret)
    return { brokers, isSecure: brokers[0]?.isSecure === true }
  } catch (error) {
    const mayBeKafka =
      isQuorateError(error, 'unimplemented') ||
      (isQuorateError(error, 'connection-lost') && servers === undefined)
    if (!mayBeKafka) throw error
    throw new QuorateError(error.code, `${error.message}; give --brokers for Kafka itself`)
  }
}

/** Returns the SASL mechanism of `--sasl-mechanism`. Error: `flag-invalid`. */
export function mechanismOf(args: ClientArguments): (typeof mechanisms)[number] {
  const text = args.text('sasl-mechanism') ?? 'SCRAM-SHA-256'
  const mechanism = mechanisms.find((known) => known === text.toUpperCase())
  if (mechanism !== undefined) return mechanism
  const known = 'SCRAM-SHA-256, SCRAM-SHA-512, PLAIN and OAUTHBEARER'
  throw new QuorateError('flag-invalid', `--sasl-mechanism is "${text}"; there are ${known}`)
}

/** Returns the login, if any. The password never comes from an argument, which other users of the machine could read. */
function loginOf(args: ClientArguments): ClientLogin | undefined {
  const user = args.text('user') ?? process.env.QUORATE_USER ?? ''
  if (user === '' && args.text('sasl-mechanism')?.toUpperCase() !== 'OAUTHBEARER') return undefined
  const file = args.text('password-file')
  const secret = file === undefined ? process.env.QUORATE_PASSWORD : readPassword(file)
  if (!secret)
    throw new QuorateError('flag-invalid', 'the password is missing: set --password-file or QUORATE_PASSWORD')
  const mechanism = mechanismOf(args)
  if (mechanism === 'OAUTHBEARER') return tokenLogin(async () => secret)
  return mechanism === 'PLAIN' ? passwordLogin(user, secret) : scramLogin(mechanism, user, secret)
}

/** Parses a list of HOST:PORT, HOST or [IPV6]:PORT. A scheme is ignored, because users copy URLs. Error: `address-invalid`. */
export function brokersOf(list: string): readonly Address[] {
  return list.split(',').map((text) => {
    const url = URL.parse(`kafka://${text.trim().replace(/^[a-z_+]+:\/\//i, '')}`)
    const isAddress = url !== null && url.hostname !== '' && url.pathname === '' && url.username === ''
    if (!isAddress)
      throw new QuorateError('address-invalid', `"${text}" in --brokers is not of the form HOST:PORT`)
    return { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || defaultPort) }
  })
}
