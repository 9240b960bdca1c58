package output

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
)

// Confirm asks a question on the terminal, and returns nil if the answer is yes.
func Confirm(ctx context.Context, cmd *cobra.Command, question string) error {
	fmt.Fprintf(cmd.ErrOrStderr(), "\n%s [y/N] ", question)
	answer := make(chan string, 1)
	go func() { // a read of stdin cannot be interrupted, so this may last until the process exits
		line, _ := bufio.NewReader(io.LimitReader(cmd.InOrStdin(), 1024)).ReadString('\n')
		answer <- line
	}()
	select {
	case <-ctx.Done():
		fmt.Fprintln(cmd.ErrOrStderr())
		return context.Cause(ctx)
	case line := <-answer:
		switch word := strings.ToLower(strings.TrimSpace(line)); {
		case word == "y", word == "yes":
			return nil
		case line == "":
			fmt.Fprintln(cmd.ErrOrStderr())
			return usage.Errorf(cmd, "nothing was changed: there is no input to confirm with; add --yes")
		}
		return errors.New("nothing was changed")
	}
}
