import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { QuorateError, readDurationMs } from '../../base/util/index.ts'
import {
  type AuthenticatorOptions,
  isSafeUrl,
  type ProviderSettings,
  type WebTokenKeys,
  type WebTokenMethod,
  webTokenMethods,
} from '../../cluster/authenticator/index.ts'
import { type FlagValues, invalid } from './flags.ts'
import { readWhole } from './go-values.ts'

/** How users prove who they are: the flags --auth-token, --auth-token-ttl and --bcrypt-cost. */
export interface AuthenticationConfig {
  /** Iterations of the function that hashes passwords. */
  readonly iterations: number
  readonly tokenTtlMs: number
  readonly tokens: 'own' | 'none' | WebTokenConfig
}

interface WebTokenConfig {
  readonly method: WebTokenMethod
  /** Paths of the key files. Undefined: there is no such key. */
  readonly publicKey: string | undefined
  readonly privateKey: string | undefined
}

const ttlSecondsDefault = 300
const bcryptCostDefault = 10
const webTokenOptions = ['sign-method', 'pub-key', 'priv-key', 'ttl']

/** Error `flag-invalid`. */
export function authenticationConfigOf(values: FlagValues): AuthenticationConfig {
  const iterations = iterationsOf(values)
  const ttl = values['auth-token-ttl']
  const seconds = readWhole(ttl) ?? (readDurationMs(ttl) ?? -1) / 1_000
  if (!Number.isInteger(seconds) || seconds < 0 || seconds > 1e9)
    throw invalid(
      values,
      'auth-token-ttl',
      `must be a number of seconds, or a duration such as 5m, not "${ttl}"`,
    )
  // Zero stands for the default, as in etcd.
  const tokenTtlMs = (seconds || ttlSecondsDefault) * 1_000
  const [kind = '', ...parts] = values['auth-token'].split(',').map((part) => part.trim())
  if (kind === 'jwt') return { iterations, ...webTokenConfig(values, parts) }
  if (kind !== '' && kind !== 'simple')
    throw invalid(values, 'auth-token', `must begin with simple or jwt, not with "${kind}"`)
  if (parts.length > 0) throw invalid(values, 'auth-token', `${kind} has no options`)
  return { iterations, tokenTtlMs, tokens: kind === '' ? 'none' : 'own' }
}

/** Undefined without --oidc-issuer. Error `flag-invalid`. */
export function providerSettingsOf(values: FlagValues): ProviderSettings | undefined {
  const listOf = (text: string): string[] => text.split(',').flatMap((part) => part.trim() || [])
  const issuer = values['oidc-issuer'].trim()
  const [audiences, userClaims] = [listOf(values['oidc-audience']), listOf(values['oidc-user-claims'])]
  const tokenFile = values['oidc-token-file']
  if (issuer === '' && tokenFile !== '') throw invalid(values, 'oidc-token-file', 'needs --oidc-issuer')
  if (issuer === '' && audiences.length === 0) return undefined
  if (issuer === '') throw invalid(values, 'oidc-audience', 'needs --oidc-issuer')
  if (!isSafeUrl(issuer) || /[?#]/.test(issuer))
    throw invalid(
      values,
      'oidc-issuer',
      'must be a URL with https, or with http on this machine, without a user or a query',
    )
  if (audiences.length === 0)
    throw invalid(
      values,
      'oidc-issuer',
      'needs --oidc-audience, or tokens for any other service would be accepted',
    )
  if (userClaims.length === 0 || userClaims.some((name) => name.includes('=')))
    throw invalid(values, 'oidc-user-claims', 'must be names of claims, such as sub,groups')
  return { issuer, audiences, userClaims, ...(tokenFile !== '' && { tokenFile }) }
}

/**
 * Converts --bcrypt-cost to SCRAM iterations. Logins are checked with SCRAM verifiers and not with bcrypt, because Kafka clients
 * need these. 16,384 iterations are the most that Kafka's tools accept, and a login takes some milliseconds. Kafka clients refuse
 * fewer than 4,096, and librdkafka more than a million.
 */
function iterationsOf(values: FlagValues): number {
  const cost = readWhole(values['bcrypt-cost'])
  if (cost === undefined)
    throw invalid(
      values,
      'bcrypt-cost',
      `must be a whole number from 4 to 31, not "${values['bcrypt-cost']}"`,
    )
  const valid = cost < 4 || cost > 31 ? bcryptCostDefault : cost
  return 2 ** (4 + Math.min(Math.max(valid, 8), 15))
}

function webTokenConfig(
  values: FlagValues,
  parts: readonly string[],
): Pick<AuthenticationConfig, 'tokenTtlMs' | 'tokens'> {
  const options = new Map<string, string>()
  for (const part of parts) {
    const [name = '', value, ...others] = part.split('=')
    if (value === undefined || others.length > 0)
      throw invalid(values, 'auth-token', `"${part}" must have the form name=value`)
    if (!webTokenOptions.includes(name))
      throw invalid(values, 'auth-token', `"${name}" is none of ${webTokenOptions.join(', ')}`)
    if (options.has(name)) throw invalid(values, 'auth-token', `"${name}" is there twice`)
    options.set(name, value)
  }
  const name = options.get('sign-method') ?? ''
  const method = webTokenMethods.find((each) => each.name === name)
  if (method === undefined) {
    const names = webTokenMethods.map((each) => each.name).join(', ')
    throw invalid(values, 'auth-token', `sign-method must be one of ${names}, not "${name}"`)
  }
  const ttl = options.get('ttl') || `${ttlSecondsDefault}s`
  const tokenTtlMs = readDurationMs(ttl)
  if (tokenTtlMs === undefined || tokenTtlMs <= 0)
    throw invalid(values, 'auth-token', `ttl must be a time such as 5m, not "${ttl}"`)
  const publicKey = options.get('pub-key') || undefined
  const privateKey = options.get('priv-key') || undefined
  if (privateKey === undefined && (publicKey === undefined || method.keyType === 'secret'))
    throw invalid(values, 'auth-token', `${name} needs priv-key=PATH`)
  return { tokenTtlMs, tokens: { method, publicKey, privateKey } }
}

/** Reads the key files. Error `flag-invalid`: a file cannot be used. The message names it and the cause. */
export async function readTokenKeys({
  tokens,
}: AuthenticationConfig): Promise<AuthenticatorOptions['tokens']> {
  return typeof tokens === 'string' ? tokens : readWebTokenKeys(tokens)
}

async function readWebTokenKeys({ method, publicKey, privateKey }: WebTokenConfig): Promise<WebTokenKeys> {
  if (method.keyType === 'secret') {
    const key = createSecretKey(await read(privateKey ?? ''))
    return { method, signKey: key, verifyKey: key }
  }
  const signKey = privateKey === undefined ? undefined : await readKey(method, privateKey, createPrivateKey)
  const verifyKey = publicKey === undefined ? undefined : await readKey(method, publicKey, createPublicKey)
  const derived = signKey === undefined ? undefined : createPublicKey(signKey)
  if (derived !== undefined && verifyKey !== undefined && !derived.equals(verifyKey))
    throw unusable(`${publicKey} is not the public key of ${privateKey}`)
  const key = verifyKey ?? derived
  if (key === undefined) throw unusable('there is no key')
  return { method, signKey, verifyKey: key }
}

async function readKey(
  { name, keyType, curve }: WebTokenMethod,
  path: string,
  parse: (pem: Buffer) => KeyObject,
): Promise<KeyObject> {
  const pem = await read(path)
  let key: KeyObject
  try {
    key = parse(pem)
  } catch {
    // The error of OpenSSL says nothing that helps.
    throw unusable(`${path} has no key of the right kind in PEM format, or an encrypted one`)
  }
  if (key.asymmetricKeyType === keyType && key.asymmetricKeyDetails?.namedCurve === curve) return key
  throw unusable(`the key in ${path} does not fit ${name}`)
}

async function read(path: string): Promise<Buffer> {
  try {
    return await readFile(path)
  } catch (error) {
    throw unusable(`${path} cannot be read: ${error instanceof Error ? error.message : String(error)}`)
  }
}

function unusable(problem: string): QuorateError {
  return new QuorateError('flag-invalid', `--auth-token: ${problem}`)
}
