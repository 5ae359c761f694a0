import { utf8Encode } from '../../base/util/index.ts'

/** How a client proves who it is (SASL). */
export interface ClientLogin {
  /** Kafka's name, such as PLAIN. */
  readonly mechanism: string
  /** The connection logs in again before the login ends (KIP-368). A new connection would end a share session. */
  readonly isRenewed?: boolean
  /**
   * Begins an exchange. The function gets what the server has sent, first nothing, and returns the next message. Undefined: the
   * exchange is complete. It throws if this is not the server that knows the user.
   */
  begin(): (received: Uint8Array) => Promise<Uint8Array | undefined>
}

/** A login with PLAIN. The server learns the password, so use it with TLS. */
export function passwordLogin(user: string, password: string): ClientLogin {
  return singleMessage('PLAIN', async () => `\0${user}\0${password}`)
}

/** A login with OAUTHBEARER. `token` is called for each connection. */
export function tokenLogin(token: () => Promise<string>): ClientLogin {
  return singleMessage('OAUTHBEARER', async () => `n,,\u0001auth=Bearer ${await token()}\u0001\u0001`)
}

/** The login of a node that acts for a user. The access rules see `host`, because the token of the member vouches for it. */
export function delegatedLogin(token: string, host: string, memberToken: () => Promise<string>): ClientLogin {
  const origin = async (): Promise<string> => `quorateorigin=${host} ${await memberToken()}`
  return singleMessage(
    'OAUTHBEARER',
    async () => `n,,\u0001auth=Bearer ${token}\u0001${await origin()}\u0001\u0001`,
  )
}

function singleMessage(mechanism: string, message: () => Promise<string>): ClientLogin {
  return {
    mechanism,
    begin() {
      let isSent = false
      return async () => {
        if (isSent) return undefined
        isSent = true
        return utf8Encode(await message())
      }
    },
  }
}
