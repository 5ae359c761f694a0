import {
  bytesFromLatin1,
  emptyBytes,
  latin1FromBytes,
  utf8Decode,
  utf8Encode,
} from '../../../base/util/index.ts'
import {
  type Authenticator,
  type Credentials,
  memberUser,
  type ScramMechanism,
  type ScramVerifier,
} from '../../../cluster/auth/index.ts'
import { type Failure, refusal } from '../requests/index.ts'

/**
 * The server side of SASL mechanisms. A client learns nothing from a response, nor from the time until it arrives, about whether
 * a user exists.
 */

/** One login. It ends with a user or a failure. */
export interface SaslExchange {
  next(message: Uint8Array): Promise<SaslStep | Failure>
}

export interface SaslStep {
  readonly response: Uint8Array
  /** Set when the login has succeeded. Undefined: the client has to send another message. */
  readonly proved?: Proved
}

/** The user, and what has proved it: a password, of which these are the verifiers, or a token. */
export interface Proved {
  readonly user: string
  readonly by: Credentials | string
  /** See `Login.host`. */
  readonly host?: string
}

function refused(text: string): Failure {
  return refusal('saslAuthenticationFailed', text)
}

const malformed = refused('the message does not belong to the SASL mechanism')
const originField = 'quorateorigin='
const otherIdentity = refused('the authorization id must be the user name or empty')

// ---- PLAIN --------------------------------------------------------------------------------------------------

/**
 * RFC 4616. Message: authorization id | 0 | user | 0 | password. `verify` returns undefined for a wrong password.
 */
export function plainExchange(
  verify: (user: string, password: string) => Promise<Proved | undefined>,
): SaslExchange {
  return {
    async next(message) {
      const [identity, user = '', password = '', ...rest] = utf8Decode(message)?.split('\0') ?? []
      if (user === '' || password === '' || rest.length > 0) return malformed
      const proved = await verify(user, password)
      if (proved === undefined) return refused('Authentication failed: Invalid username or password')
      if (identity !== '' && identity !== user) return otherIdentity
      return { response: emptyBytes, proved }
    },
  }
}

// ---- OAUTHBEARER --------------------------------------------------------------------------------------------

/**
 * RFC 7628, section 3.1. Message: "n," [ "a=" authorization id ] "," then fields that each begin with 1, and 1 1.
 *
 * A member that connects for a user adds the field `quorateorigin=` address of the user | " " | token of the member.
 */
export function tokenExchange(userOf: (token: string) => string | undefined | Promise<string>): SaslExchange {
  return {
    async next(message) {
      const [header = '', ...fields] = (utf8Decode(message) ?? '').split('\u0001')
      const identity = /^n,(?:a=([^,]*))?,$/.exec(header)
      const token = fields.flatMap((field) => /^auth=Bearer +(\S+)$/i.exec(field)?.[1] ?? [])[0]
      if (identity === null || token === undefined) return malformed
      const user = await userOf(token)
      if (user === undefined) return refused('the token is not valid')
      const wanted = nameFrom(identity[1] ?? '')
      if (wanted !== '' && wanted !== user) return otherIdentity
      const origin = fields.find((field) => field.startsWith(originField))
      if (origin === undefined) return { response: emptyBytes, proved: { user, by: token } }
      const [host = '', memberToken = ''] = origin.slice(originField.length).split(' ')
      if ((await userOf(memberToken)) !== memberUser) return refused('only a member may name another address')
      return { response: emptyBytes, proved: { user, by: token, host } }
    },
  }
}

// ---- SCRAM --------------------------------------------------------------------------------------------------

export interface ScramOptions {
  readonly mechanism: ScramMechanism
  readonly authenticator: Pick<Authenticator, 'verifyScram'>
  /** The server's nonce: printable, without commas, and never the same again. */
  readonly nonce: string
  /** Returns the verifier of a user. For a user who does not exist, it must return one that no proof fits. */
  verifierOf(user: string): { readonly verifier: ScramVerifier; readonly credentials: Credentials }
}

/** RFC 5802 and 7677, without channel binding. */
export function scramExchange({ mechanism, authenticator, nonce, verifierOf }: ScramOptions): SaslExchange {
  let begun: { readonly user: string; readonly messages: ScramMessages } | undefined
  let known: ReturnType<ScramOptions['verifierOf']> | undefined
  const first = (message: string): SaslStep | Failure => {
    const [, header, identity = '', bare, name = '', clientNonce, extensions] =
      /^([ny],(?:a=([^,]*))?,)(n=([^,]*),r=([!-+\--~]+)(,.*)?)$/s.exec(message) ?? []
    const user = nameFrom(name)
    if (header === undefined || bare === undefined || user === undefined || user === '') return malformed
    // Kafka's delegation tokens have a secret as their password.
    if (extensions?.includes(',tokenauth=true') === true) return refused('there are no delegation tokens')
    if (identity !== '' && nameFrom(identity) !== user) return otherIdentity
    known = verifierOf(user)
    const { verifier } = known
    const response = `r=${clientNonce}${nonce},s=${base64(verifier.salt)},i=${verifier.iterations}`
    begun = { user, messages: { header, bare, response, nonce: `${clientNonce}${nonce}` } }
    return { response: utf8Encode(response) }
  }
  return {
    async next(bytes) {
      const message = utf8Decode(bytes)
      if (message === undefined) return malformed
      if (begun === undefined || known === undefined) return first(message)
      const { user, messages } = begun
      const sent = readProof(message, messages)
      if (sent === undefined) return malformed
      const signature = authenticator.verifyScram(mechanism, known.verifier, sent)
      if (signature === undefined)
        return refused(
          `Authentication failed during authentication due to invalid credentials with SASL mechanism ${mechanism}`,
        )
      return { response: utf8Encode(`v=${base64(signature)}`), proved: { user, by: known.credentials } }
    },
  }
}

/** The messages of both sides before the proof. */
interface ScramMessages {
  readonly header: string
  readonly bare: string
  readonly response: string
  readonly nonce: string
}

function readProof(
  message: string,
  { header, bare, response, nonce }: ScramMessages,
): { readonly authMessage: Uint8Array; readonly proof: Uint8Array } | undefined {
  const [, withoutProof, binding, sentNonce, proof = ''] =
    /^(c=([^,]*),r=([^,]*)(?:,.*)?),p=([^,]*)$/s.exec(message) ?? []
  const bytes = bytesFromBase64(proof)
  // librdkafka 2.0 sends its own nonce twice. As in Kafka, only the end of the string is checked, which the server has chosen.
  const hasNonce = sentNonce?.endsWith(nonce) === true
  if (binding !== base64(utf8Encode(header)) || !hasNonce || bytes === undefined) return undefined
  return { authMessage: utf8Encode(`${bare},${response},${withoutProof}`), proof: bytes }
}

/** The name that a client has written with =2C for a comma and =3D for an equals sign. Undefined: it is not valid. */
function nameFrom(text: string): string | undefined {
  return /=(?!2C|3D)/.test(text) ? undefined : text.replaceAll('=2C', ',').replaceAll('=3D', '=')
}

function base64(bytes: Uint8Array): string {
  return btoa(latin1FromBytes(bytes))
}

function bytesFromBase64(text: string): Uint8Array | undefined {
  const isValid = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(text)
  return isValid ? bytesFromLatin1(atob(text)) : undefined
}
