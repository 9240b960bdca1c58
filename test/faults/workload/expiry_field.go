package workload

import "slices"

// A hash whose only field expires is to its clients what a string is that expires, in other words.

// onField is a command on a string, for the field of a hash.
func onField(command []any) []any {
	name, key, rest := command[0].(string), command[1], command[2:]
	field := Cmd("FIELDS", 1, expiryField)
	switch name {
	case "GET":
		return Cmd("HGET", key, expiryField)
	case "INCR":
		return Cmd("HINCRBY", key, expiryField, 1)
	case "SET":
		return slices.Concat(Cmd("HSETEX", key), rest[1:], field, rest[:1])
	}
	return slices.Concat(Cmd("H"+name, key), rest, field)
}

// ofField is the answer to such a command, as the string's would be.
func ofField(kind string, value any) any {
	if each, ok := value.([]any); ok && len(each) == 1 {
		value = each[0]
	}
	const done, deleted, noExpiry, noField = int64(1), int64(2), int64(-1), int64(-2)
	switch {
	case kind == "set" && value == done:
		return "OK"
	case kind == "expire" && value == deleted:
		return done
	case kind == "expire" && value == noField, kind == "persist" && (value == noField || value == noExpiry):
		return int64(0)
	}
	return value
}
