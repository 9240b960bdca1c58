package workload

import (
	"context"
	"fmt"
	"slices"
)

// Some commands are sent by scripts, and by a function, that run them and answer what they
// were answered. So what holds for commands is judged for scripts too, whatever happens to the
// primary meanwhile; and that the function is still there.
const (
	runOne  = `return redis.pcall(unpack(ARGV))`
	library = "#!lua name=campaign\nredis.register_function('run', function(keys, args) return redis.pcall(unpack(args)) end)\n"
	// runAll takes several commands, each as the number of its words and these.
	runAll = `
local replies, at = {}, 1
while at <= #ARGV do
  local words = tonumber(ARGV[at])
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, at + words))
  at = at + 1 + words
end
return replies`
)

// UseScripts has the clients of the primary send a part of their commands by scripts, from now on.
func (e *Env) UseScripts(ctx context.Context) error {
	// It may be there from a try whose answer was lost.
	load := Cmd("FUNCTION", "LOAD", "REPLACE", library)
	c := e.NewClient()
	defer c.Close()
	var err error
	if e.Cluster == nil {
		_, err = c.Ask(ctx, load...)
	} else {
		err = c.askEveryShard(ctx, load...)
	}
	if err != nil {
		return fmt.Errorf("load the function: %w", err)
	}
	e.scripts = true
	return nil
}

// askEveryShard is Ask for a write without keys, which cluster clients send to each primary.
func (c *Client) askEveryShard(ctx context.Context, command ...any) error {
	for _, nodes := range c.env.Cluster.all() {
		r := Result{Outcome: Refused}
		for i := 0; r.Outcome != Done; i++ {
			if !c.Think(ctx) {
				return ctx.Err()
			}
			c.switchTo(ctx, nodes[i%len(nodes)])
			r = c.Read(command...)
		}
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

// scripted tells whether the client sends the next command by a script.
func (c *Client) scripted() bool { return c.env.scripts && c.only == nil && c.Rand.IntN(3) == 0 }

// waits tells whether a command waits for a key, which none does in a script.
func waits(command []any) bool {
	name, _ := command[0].(string)
	return name == "BRPOP" || name == "BLMOVE" || slices.Contains(command, any("BLOCK"))
}

// inScript is a command that runs another, whose first key is given.
func (c *Client) inScript(key string, command []any) []any {
	if c.Rand.IntN(2) == 0 {
		return slices.Concat(Cmd("FCALL", "run"), c.scriptKeys(key), command)
	}
	return slices.Concat(Cmd("EVAL", runOne), c.evalKeys(key), command)
}

// allInScript is a command that runs others as one.
func (c *Client) allInScript(key string, commands [][]any) []any {
	all := append(Cmd("EVAL", runAll), c.evalKeys(key)...)
	for _, command := range commands {
		all = append(append(all, len(command)), command...)
	}
	return all
}
