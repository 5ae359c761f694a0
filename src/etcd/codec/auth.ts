// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.
import { emptyBytes } from '../../base/util/index.ts'
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './kv.ts'
import { MessageReader, type MessageWriter, writer } from './wire.ts'

/** AuthStatusResponse { header ResponseHeader=1, enabled bool=2, authRevision count=3 } */
export interface AuthStatusResponse {
  readonly header: ResponseHeader | undefined
  readonly enabled: boolean
  readonly authRevision: number
}

export function decodeAuthStatusResponse(bytes: Uint8Array): AuthStatusResponse {
  return readAuthStatusResponse(new MessageReader(bytes))
}
const fieldsOfAuthStatusResponse: readonly number[] = [1, 2, 3]
export function readAuthStatusResponse(reader: MessageReader): AuthStatusResponse {
  let header: ResponseHeader | undefined
  let enabled: boolean = false
  let authRevision: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      case 0x10:
        enabled = reader.bool()
        break
      case 0x18:
        authRevision = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfAuthStatusResponse)
    }
  }
  return { header, enabled, authRevision }
}

export function encodeAuthStatusResponse(message: AuthStatusResponse): Uint8Array {
  writer.begin()
  writeAuthStatusResponse(writer, message)
  return writer.finish()
}
export function writeAuthStatusResponse(to: MessageWriter, message: AuthStatusResponse): void {
  to.count(0x18, message.authRevision)
  to.bool(0x10, message.enabled)
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** AuthenticateRequest { name string=1, password string=2 } */
export interface AuthenticateRequest {
  readonly name: string
  readonly password: string
}

export function decodeAuthenticateRequest(bytes: Uint8Array): AuthenticateRequest {
  return readAuthenticateRequest(new MessageReader(bytes))
}
const fieldsOfAuthenticateRequest: readonly number[] = [1, 2]
export function readAuthenticateRequest(reader: MessageReader): AuthenticateRequest {
  let name: string = ''
  let password: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x12:
        password = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfAuthenticateRequest)
    }
  }
  return { name, password }
}

export function encodeAuthenticateRequest(message: AuthenticateRequest): Uint8Array {
  writer.begin()
  writeAuthenticateRequest(writer, message)
  return writer.finish()
}
export function writeAuthenticateRequest(to: MessageWriter, message: AuthenticateRequest): void {
  to.text(0x12, message.password)
  to.text(0xa, message.name)
}

/** AuthenticateResponse { header ResponseHeader=1, token string=2 } */
export interface AuthenticateResponse {
  readonly header: ResponseHeader | undefined
  readonly token: string
}

export function decodeAuthenticateResponse(bytes: Uint8Array): AuthenticateResponse {
  return readAuthenticateResponse(new MessageReader(bytes))
}
const fieldsOfAuthenticateResponse: readonly number[] = [1, 2]
export function readAuthenticateResponse(reader: MessageReader): AuthenticateResponse {
  let header: ResponseHeader | undefined
  let token: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        token = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfAuthenticateResponse)
    }
  }
  return { header, token }
}

export function encodeAuthenticateResponse(message: AuthenticateResponse): Uint8Array {
  writer.begin()
  writeAuthenticateResponse(writer, message)
  return writer.finish()
}
export function writeAuthenticateResponse(to: MessageWriter, message: AuthenticateResponse): void {
  to.text(0x12, message.token)
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** AuthNameRequest, AuthUserGetRequest, AuthUserDeleteRequest, AuthRoleAddRequest { name string=1 } */
export interface AuthNameRequest {
  readonly name: string
}

export function decodeAuthNameRequest(bytes: Uint8Array): AuthNameRequest {
  return readAuthNameRequest(new MessageReader(bytes))
}
const fieldsOfAuthNameRequest: readonly number[] = [1]
export function readAuthNameRequest(reader: MessageReader): AuthNameRequest {
  let name: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfAuthNameRequest)
    }
  }
  return { name }
}

export function encodeAuthNameRequest(message: AuthNameRequest): Uint8Array {
  writer.begin()
  writeAuthNameRequest(writer, message)
  return writer.finish()
}
export function writeAuthNameRequest(to: MessageWriter, message: AuthNameRequest): void {
  to.text(0xa, message.name)
}

/** UserAddOptions { noPassword bool=1 } */
export interface UserAddOptions {
  readonly noPassword: boolean
}

const fieldsOfUserAddOptions: readonly number[] = [1]
export function readUserAddOptions(reader: MessageReader): UserAddOptions {
  let noPassword: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        noPassword = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfUserAddOptions)
    }
  }
  return { noPassword }
}

export function writeUserAddOptions(to: MessageWriter, message: UserAddOptions): void {
  to.bool(0x8, message.noPassword)
}

/**
 * AuthUserAddRequest { name string=1, password string=2, options UserAddOptions=3, hashedPassword
 * string=4 }
 */
export interface AuthUserAddRequest {
  readonly name: string
  readonly password: string
  readonly options: UserAddOptions | undefined
  readonly hashedPassword: string
}

export function decodeAuthUserAddRequest(bytes: Uint8Array): AuthUserAddRequest {
  return readAuthUserAddRequest(new MessageReader(bytes))
}
const fieldsOfAuthUserAddRequest: readonly number[] = [1, 2, 3, 4]
export function readAuthUserAddRequest(reader: MessageReader): AuthUserAddRequest {
  let name: string = ''
  let password: string = ''
  let options: UserAddOptions | undefined
  let hashedPassword: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x12:
        password = reader.text()
        break
      case 0x1a: {
        const outer = reader.open()
        options = readUserAddOptions(reader)
        reader.close(outer)
        break
      }
      case 0x22:
        hashedPassword = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfAuthUserAddRequest)
    }
  }
  return { name, password, options, hashedPassword }
}

export function encodeAuthUserAddRequest(message: AuthUserAddRequest): Uint8Array {
  writer.begin()
  writeAuthUserAddRequest(writer, message)
  return writer.finish()
}
export function writeAuthUserAddRequest(to: MessageWriter, message: AuthUserAddRequest): void {
  to.text(0x22, message.hashedPassword)
  if (message.options !== undefined) {
    const mark = to.mark()
    writeUserAddOptions(to, message.options)
    to.embedded(0x1a, mark)
  }
  to.text(0x12, message.password)
  to.text(0xa, message.name)
}

/** AuthUserChangePasswordRequest { name string=1, password string=2, hashedPassword string=3 } */
export interface AuthUserChangePasswordRequest {
  readonly name: string
  readonly password: string
  readonly hashedPassword: string
}

export function decodeAuthUserChangePasswordRequest(bytes: Uint8Array): AuthUserChangePasswordRequest {
  return readAuthUserChangePasswordRequest(new MessageReader(bytes))
}
const fieldsOfAuthUserChangePasswordRequest: readonly number[] = [1, 2, 3]
export function readAuthUserChangePasswordRequest(reader: MessageReader): AuthUserChangePasswordRequest {
  let name: string = ''
  let password: string = ''
  let hashedPassword: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x12:
        password = reader.text()
        break
      case 0x1a:
        hashedPassword = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfAuthUserChangePasswordRequest)
    }
  }
  return { name, password, hashedPassword }
}

export function encodeAuthUserChangePasswordRequest(message: AuthUserChangePasswordRequest): Uint8Array {
  writer.begin()
  writeAuthUserChangePasswordRequest(writer, message)
  return writer.finish()
}
export function writeAuthUserChangePasswordRequest(
  to: MessageWriter,
  message: AuthUserChangePasswordRequest,
): void {
  to.text(0x1a, message.hashedPassword)
  to.text(0x12, message.password)
  to.text(0xa, message.name)
}

/** AuthUserGrantRoleRequest { user string=1, role string=2 } */
export interface AuthUserGrantRoleRequest {
  readonly user: string
  readonly role: string
}

export function decodeAuthUserGrantRoleRequest(bytes: Uint8Array): AuthUserGrantRoleRequest {
  return readAuthUserGrantRoleRequest(new MessageReader(bytes))
}
const fieldsOfAuthUserGrantRoleRequest: readonly number[] = [1, 2]
export function readAuthUserGrantRoleRequest(reader: MessageReader): AuthUserGrantRoleRequest {
  let user: string = ''
  let role: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        user = reader.text()
        break
      case 0x12:
        role = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfAuthUserGrantRoleRequest)
    }
  }
  return { user, role }
}

export function encodeAuthUserGrantRoleRequest(message: AuthUserGrantRoleRequest): Uint8Array {
  writer.begin()
  writeAuthUserGrantRoleRequest(writer, message)
  return writer.finish()
}
export function writeAuthUserGrantRoleRequest(to: MessageWriter, message: AuthUserGrantRoleRequest): void {
  to.text(0x12, message.role)
  to.text(0xa, message.user)
}

/** AuthUserRevokeRoleRequest { name string=1, role string=2 } */
export interface AuthUserRevokeRoleRequest {
  readonly name: string
  readonly role: string
}

export function decodeAuthUserRevokeRoleRequest(bytes: Uint8Array): AuthUserRevokeRoleRequest {
  return readAuthUserRevokeRoleRequest(new MessageReader(bytes))
}
const fieldsOfAuthUserRevokeRoleRequest: readonly number[] = [1, 2]
export function readAuthUserRevokeRoleRequest(reader: MessageReader): AuthUserRevokeRoleRequest {
  let name: string = ''
  let role: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x12:
        role = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfAuthUserRevokeRoleRequest)
    }
  }
  return { name, role }
}

export function encodeAuthUserRevokeRoleRequest(message: AuthUserRevokeRoleRequest): Uint8Array {
  writer.begin()
  writeAuthUserRevokeRoleRequest(writer, message)
  return writer.finish()
}
export function writeAuthUserRevokeRoleRequest(to: MessageWriter, message: AuthUserRevokeRoleRequest): void {
  to.text(0x12, message.role)
  to.text(0xa, message.name)
}

/**
 * AuthRolesResponse, AuthUserGetResponse, AuthRoleListResponse { header ResponseHeader=1, roles
 * repeated string=2 }
 */
export interface AuthRolesResponse {
  readonly header: ResponseHeader | undefined
  readonly roles: readonly string[]
}

export function decodeAuthRolesResponse(bytes: Uint8Array): AuthRolesResponse {
  return readAuthRolesResponse(new MessageReader(bytes))
}
const fieldsOfAuthRolesResponse: readonly number[] = [1, 2]
export function readAuthRolesResponse(reader: MessageReader): AuthRolesResponse {
  let header: ResponseHeader | undefined
  const roles: string[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        roles.push(reader.text())
        break
      default:
        reader.skip(tag, fieldsOfAuthRolesResponse)
    }
  }
  return { header, roles }
}

export function encodeAuthRolesResponse(message: AuthRolesResponse): Uint8Array {
  writer.begin()
  writeAuthRolesResponse(writer, message)
  return writer.finish()
}
export function writeAuthRolesResponse(to: MessageWriter, message: AuthRolesResponse): void {
  for (let i = message.roles.length - 1; i >= 0; i--) {
    to.textAlways(0x12, message.roles[i] as string)
  }
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** AuthUserListResponse { header ResponseHeader=1, users repeated string=2 } */
export interface AuthUserListResponse {
  readonly header: ResponseHeader | undefined
  readonly users: readonly string[]
}

export function decodeAuthUserListResponse(bytes: Uint8Array): AuthUserListResponse {
  return readAuthUserListResponse(new MessageReader(bytes))
}
const fieldsOfAuthUserListResponse: readonly number[] = [1, 2]
export function readAuthUserListResponse(reader: MessageReader): AuthUserListResponse {
  let header: ResponseHeader | undefined
  const users: string[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        users.push(reader.text())
        break
      default:
        reader.skip(tag, fieldsOfAuthUserListResponse)
    }
  }
  return { header, users }
}

export function encodeAuthUserListResponse(message: AuthUserListResponse): Uint8Array {
  writer.begin()
  writeAuthUserListResponse(writer, message)
  return writer.finish()
}
export function writeAuthUserListResponse(to: MessageWriter, message: AuthUserListResponse): void {
  for (let i = message.users.length - 1; i >= 0; i--) {
    to.textAlways(0x12, message.users[i] as string)
  }
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** AuthRoleRequest, AuthRoleGetRequest, AuthRoleDeleteRequest { role string=1 } */
export interface AuthRoleRequest {
  readonly role: string
}

export function decodeAuthRoleRequest(bytes: Uint8Array): AuthRoleRequest {
  return readAuthRoleRequest(new MessageReader(bytes))
}
const fieldsOfAuthRoleRequest: readonly number[] = [1]
export function readAuthRoleRequest(reader: MessageReader): AuthRoleRequest {
  let role: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        role = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfAuthRoleRequest)
    }
  }
  return { role }
}

export function encodeAuthRoleRequest(message: AuthRoleRequest): Uint8Array {
  writer.begin()
  writeAuthRoleRequest(writer, message)
  return writer.finish()
}
export function writeAuthRoleRequest(to: MessageWriter, message: AuthRoleRequest): void {
  to.text(0xa, message.role)
}

/** Permission { permType enum=1, key bytes=2, rangeEnd bytes=3 } */
export interface Permission {
  readonly permType: number
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

const fieldsOfPermission: readonly number[] = [1, 2, 3]
export function readPermission(reader: MessageReader): Permission {
  let permType: number = 0
  let key: Uint8Array = emptyBytes
  let rangeEnd: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        permType = reader.enumeration()
        break
      case 0x12:
        key = reader.byteString()
        break
      case 0x1a:
        rangeEnd = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfPermission)
    }
  }
  return { permType, key, rangeEnd }
}

export function writePermission(to: MessageWriter, message: Permission): void {
  to.byteString(0x1a, message.rangeEnd)
  to.byteString(0x12, message.key)
  to.enumeration(0x8, message.permType)
}

/** AuthRoleGetResponse { header ResponseHeader=1, perm repeated Permission=2 } */
export interface AuthRoleGetResponse {
  readonly header: ResponseHeader | undefined
  readonly perm: readonly Permission[]
}

export function decodeAuthRoleGetResponse(bytes: Uint8Array): AuthRoleGetResponse {
  return readAuthRoleGetResponse(new MessageReader(bytes))
}
const fieldsOfAuthRoleGetResponse: readonly number[] = [1, 2]
export function readAuthRoleGetResponse(reader: MessageReader): AuthRoleGetResponse {
  let header: ResponseHeader | undefined
  const perm: Permission[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        perm.push(readPermission(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfAuthRoleGetResponse)
    }
  }
  return { header, perm }
}

export function encodeAuthRoleGetResponse(message: AuthRoleGetResponse): Uint8Array {
  writer.begin()
  writeAuthRoleGetResponse(writer, message)
  return writer.finish()
}
export function writeAuthRoleGetResponse(to: MessageWriter, message: AuthRoleGetResponse): void {
  for (let i = message.perm.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writePermission(to, message.perm[i] as Permission)
    to.embedded(0x12, mark)
  }
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** AuthRoleGrantPermissionRequest { name string=1, perm Permission=2 } */
export interface AuthRoleGrantPermissionRequest {
  readonly name: string
  readonly perm: Permission | undefined
}

export function decodeAuthRoleGrantPermissionRequest(bytes: Uint8Array): AuthRoleGrantPermissionRequest {
  return readAuthRoleGrantPermissionRequest(new MessageReader(bytes))
}
const fieldsOfAuthRoleGrantPermissionRequest: readonly number[] = [1, 2]
export function readAuthRoleGrantPermissionRequest(reader: MessageReader): AuthRoleGrantPermissionRequest {
  let name: string = ''
  let perm: Permission | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x12: {
        const outer = reader.open()
        perm = readPermission(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfAuthRoleGrantPermissionRequest)
    }
  }
  return { name, perm }
}

export function encodeAuthRoleGrantPermissionRequest(message: AuthRoleGrantPermissionRequest): Uint8Array {
  writer.begin()
  writeAuthRoleGrantPermissionRequest(writer, message)
  return writer.finish()
}
export function writeAuthRoleGrantPermissionRequest(
  to: MessageWriter,
  message: AuthRoleGrantPermissionRequest,
): void {
  if (message.perm !== undefined) {
    const mark = to.mark()
    writePermission(to, message.perm)
    to.embedded(0x12, mark)
  }
  to.text(0xa, message.name)
}

/** AuthRoleRevokePermissionRequest { role string=1, key bytes=2, rangeEnd bytes=3 } */
export interface AuthRoleRevokePermissionRequest {
  readonly role: string
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

export function decodeAuthRoleRevokePermissionRequest(bytes: Uint8Array): AuthRoleRevokePermissionRequest {
  return readAuthRoleRevokePermissionRequest(new MessageReader(bytes))
}
const fieldsOfAuthRoleRevokePermissionRequest: readonly number[] = [1, 2, 3]
export function readAuthRoleRevokePermissionRequest(reader: MessageReader): AuthRoleRevokePermissionRequest {
  let role: string = ''
  let key: Uint8Array = emptyBytes
  let rangeEnd: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        role = reader.text()
        break
      case 0x12:
        key = reader.byteString()
        break
      case 0x1a:
        rangeEnd = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfAuthRoleRevokePermissionRequest)
    }
  }
  return { role, key, rangeEnd }
}

export function encodeAuthRoleRevokePermissionRequest(message: AuthRoleRevokePermissionRequest): Uint8Array {
  writer.begin()
  writeAuthRoleRevokePermissionRequest(writer, message)
  return writer.finish()
}
export function writeAuthRoleRevokePermissionRequest(
  to: MessageWriter,
  message: AuthRoleRevokePermissionRequest,
): void {
  to.byteString(0x1a, message.rangeEnd)
  to.byteString(0x12, message.key)
  to.text(0xa, message.role)
}
