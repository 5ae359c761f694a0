import { connectionHelp, jsonHelp } from '../shared/connection-help.ts'

export const accessHelp: string = `Manages the users and roles of all three protocols, and access control.
Works with Quorate and etcd.

Usage:
  quorate user list                          with their roles
  quorate user add NAME [--role ROLE]...     asks for the password, or reads the first line of standard input
  quorate user describe NAME                 with the permissions of its roles
  quorate user passwd NAME
  quorate user grant NAME ROLE
  quorate user revoke NAME ROLE
  quorate user delete NAME

  quorate role list
  quorate role add ROLE
  quorate role describe ROLE
  quorate role grant ROLE read|write|readwrite KEY [END] [--prefix] [--from-key]
  quorate role revoke ROLE KEY [END] [--prefix] [--from-key]
  quorate role delete ROLE

  quorate auth status
  quorate auth enable                        needs the user root, and gives it the role root, which may do everything
  quorate auth disable                       keeps users and roles

Permissions cover keys, and the Redis keys and channels of the same names. With END, they cover the keys from KEY up to END,
without it. For topics and groups, see quorate acl --help.

  --new-password-file FILE
        For add and passwd: the first line is the password
  --no-password
        For add: the user logs in only with a certificate
  --role ROLE
        For add: also grant this role
  --prefix
        All keys that begin with KEY. With "", all keys
  --from-key
        KEY and all keys after it
${jsonHelp}${connectionHelp(30)}`
