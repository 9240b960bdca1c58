package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/internal/base/moment"
)

// echoMoment says on stderr how the value of a flag was understood, unless it was given in RFC 3339.
func echoMoment(cmd *cobra.Command, flag, text string, t time.Time) {
	if echo := moment.Echo(text, t); echo != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s %s.\n", flag, echo)
	}
}
