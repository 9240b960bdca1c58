package command

import "slices"

// FromServer is a command that Redis or Valkey has written for its replicas or its append-only file, in words
// that the table takes; see Ctx.Foreign. It does not change args.
func FromServer(args [][]byte) [][]byte { return withoutLimit(args) }

// timeless tells whether the command repeats what has happened elsewhere: what has expired is there until its
// deletion comes along, and times count as they are given.
func (c *Ctx) timeless() bool { return c.Mode == Replay || c.Foreign }

// withoutLimit is an XADD or XTRIM without LIMIT. Redis logs what MAXLEN ~ 10 LIMIT 5 did as
// MAXLEN = 13 LIMIT 5, which it would refuse from a client. The exact threshold says all.
func withoutLimit(args [][]byte) [][]byte {
	if !EqualFold(args[0], "XADD") && !EqualFold(args[0], "XTRIM") {
		return args
	}
	limits := exactLimits(args)
	if len(limits) > 0 {
		args = slices.Clone(args)
	}
	for _, at := range slices.Backward(limits) {
		args = slices.Delete(args, at, at+2)
	}
	return args
}

// exactLimits finds each LIMIT among the options of XADD or XTRIM, if the threshold is exact.
func exactLimits(args [][]byte) (limits []int) {
	is := func(i int, words ...string) bool {
		return i < len(args) && slices.ContainsFunc(words, func(w string) bool { return EqualFold(args[i], w) })
	}
	exact := false
	for i := 2; ; {
		switch {
		case is(i, "NOMKSTREAM", "KEEPREF", "DELREF", "ACKED"):
			i++
		case is(i, "IDMP"):
			i += 3
		case is(i, "IDMPAUTO"):
			i += 2
		case is(i, "MAXLEN", "MINID"):
			exact = !is(i+1, "~")
			if is(i+1, "=", "~") {
				i++
			}
			i += 2
		case is(i, "LIMIT") && i+1 < len(args):
			limits = append(limits, i)
			i += 2
		case exact:
			return limits
		default:
			return nil
		}
	}
}
