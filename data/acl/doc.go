// Package acl implements Redis 7.4's access control lists: users, their rules, and the check whether a user
// may run a command. It depends on the command table, and uses no network and no clock.
//
// A User is immutable. Grammar.Apply returns a modified copy, so many connections can share a user, and
// storing one pointer replaces it. Only the SHA-256 of a password is kept.
//
// As in Redis, a rule's commands and categories are resolved when it is applied: +@read grants the commands
// of that category in this program's table. Describe and Selector return the rules as given, without those
// that a later rule overrides, so a newer program resolves them against its own table.
package acl
