// The package oidc-provider on a port of this machine, with the grant for services.
import assert from 'node:assert/strict'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { TestContext } from 'node:test'
import Provider from 'oidc-provider'
import { freePorts } from '../../support/ports.ts'

export const clientSecret = 'only-for-this-test'
export const audience = 'quorate'

export class TestProvider {
  readonly issuer: string
  readonly tokenUrl: string
  ttlSeconds = 600
  #serve: RequestListener

  static async start(t: TestContext): Promise<TestProvider> {
    const [port] = await freePorts(1)
    const provider = new TestProvider(`http://127.0.0.1:${port}`)
    const server = createServer((...exchange) => provider.#serve(...exchange)).listen(port, '127.0.0.1')
    t.after(() => server.close().closeAllConnections())
    await once(server, 'listening')
    return provider
  }

  private constructor(issuer: string) {
    this.issuer = issuer
    this.tokenUrl = `${issuer}/token`
    this.#serve = this.#withNewKey()
  }

  /** The old key is withdrawn at once. */
  replaceKey(): void {
    this.#serve = this.#withNewKey()
  }

  async token(client = 'shop'): Promise<string> {
    const response = await fetch(this.tokenUrl, {
      method: 'POST',
      headers: { authorization: `Basic ${btoa(`${client}:${clientSecret}`)}` },
      body: new URLSearchParams({ grant_type: 'client_credentials' }),
    })
    const text = await response.text()
    assert.ok(response.ok, text)
    return JSON.parse(text).access_token
  }

  #withNewKey(): RequestListener {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 })
    const service = {
      client_secret: clientSecret,
      grant_types: ['client_credentials'],
      redirect_uris: [],
      response_types: [],
    }
    const provider = new Provider(this.issuer, {
      clients: ['shop', 'stranger'].map((id) => ({ ...service, client_id: id })),
      jwks: { keys: [privateKey.export({ format: 'jwk' })] },
      ttl: { ClientCredentials: () => this.ttlSeconds },
      features: {
        devInteractions: { enabled: false },
        clientCredentials: { enabled: true },
        resourceIndicators: {
          defaultResource: () => `urn:${audience}`,
          getResourceServerInfo: () => ({ scope: 'data', audience, accessTokenFormat: 'jwt' }),
        },
      },
    })
    return provider.callback()
  }
}
