import type { Address } from './network.ts'

/** Messages with the guarantees of UDP: each arrives whole or not at all, perhaps twice, and in any order. */
export interface Datagrams {
  /** The IP address from which this machine reaches `host`. Nothing is sent. Error: `address-invalid`. */
  sourceFor(host: string): Promise<string>
  /** Listens at a free port. The receiver owns the bytes, and must not throw. Error: `address-invalid`. */
  open(host: string, onDatagram: (bytes: Uint8Array) => void): Promise<DatagramSocket>
}

export interface DatagramSocket {
  /** Where the socket listens. The host is an IP address. */
  readonly address: Address
  /** `to` must have an IP address. What cannot be sent is lost. */
  send(bytes: Uint8Array, to: Address): void
  close(): void
}
