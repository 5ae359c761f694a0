import { parseStoreUrl } from '../../../base/io/index.ts'
import { createNodeTime } from '../../../base/platform/index.ts'
import { openS3Store } from '../../../base/s3/index.ts'
import { BackupStore } from './backup-store.ts'
import { DirectoryStore } from './directory-store.ts'
import { readBackupKey } from './encryption.ts'

/** Errors: `address-invalid`, `flag-invalid`. */
export async function openBackupStore(url: string, keyFile: string | undefined): Promise<BackupStore> {
  const secret = keyFile === undefined ? undefined : readBackupKey(keyFile)
  const time = createNodeTime()
  const location = parseStoreUrl(url)
  const store = location.bucket === '' ? new DirectoryStore(location) : await openS3Store(url, time)
  return new BackupStore(store, time, secret)
}
