import { silentLogger } from '../../base/io/index.ts'
import { readBackupKey } from '../backup/store/index.ts'
import { readTokenKeys, type ServerConfig } from '../config/index.ts'
import { createTlsServer } from '../tls/index.ts'

/** Reads the certificates and keys that every start needs. Error `flag-invalid`. */
export async function checkFiles({
  tls,
  peerTls,
  authentication,
  backup,
  joinAddresses,
}: ServerConfig): Promise<void> {
  for (const settings of [tls, peerTls])
    if (settings !== undefined) await createTlsServer(settings, silentLogger)
  await readTokenKeys(authentication)
  if (backup?.keyFile !== undefined && joinAddresses.length === 0) readBackupKey(backup.keyFile)
}
