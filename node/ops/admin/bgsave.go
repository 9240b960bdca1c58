package admin

import "github.com/redoubtdb/redoubt/data/command"

func bgsaveRows() []*command.Command {
	return []*command.Command{
		{Name: "bgsave", Summary: "Requests a snapshot",
			Group: "server", Since: "1.0.0", Arity: -1, Flags: command.Admin | command.NoScript | command.NoAsyncLoading, Handler: bgsave},
	}
}

// bgsave schedules a snapshot that is not due yet, even without SCHEDULE: libraries send it after every change.
func bgsave(x *command.Ctx) {
	if len(x.Args) > 2 || len(x.Args) == 2 && !command.EqualFold(x.Args[1], "SCHEDULE") {
		x.Error(command.ErrSyntax)
		return
	}
	switch due, err := of(x).node.RequestSnapshot(); {
	case err != nil:
		x.Out.Error("ERR BGSAVE: " + err.Error())
	case due:
		x.Out.SimpleString("Background saving started")
	default:
		x.Out.SimpleString("Background saving scheduled")
	}
}
