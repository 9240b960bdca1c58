package recovercmd

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/jobs/recovery/etcddisk"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// readDisks reads the directories of --etcd-data-dir.
func (a allCommand) readDisks(ctx context.Context) (disks []rescue.Disk, _ error) {
	for _, dir := range a.dataDirs {
		d := etcddisk.Read(ctx, dir, "")
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if d.Error != "" && len(d.Heads) == 0 {
			return nil, usage.Errorf(a.cmd, "--etcd-data-dir %s: %s", dir, d.Error)
		}
		disks = append(disks, d)
	}
	return disks, nil
}

// oldDisks reads the data that the servers have set aside. They must have moved to the new etcd.
func (s servers) oldDisks(cmd *cobra.Command, w io.Writer) []rescue.Disk {
	if !s.needed() {
		return nil
	}
	p := output.NewStep(cmd.ErrOrStderr(), "reading the former etcd's data")
	disks, skipped := s.in.OldDisks(cmd.Context())
	p.Done()
	printDisks(w, disks)
	for _, name := range skipped {
		fmt.Fprintf(w, "Note: the etcd data of server %s is not read, because it does not answer.\n", name)
	}
	return disks
}

func printDisks(w io.Writer, disks []rescue.Disk) {
	for _, d := range disks {
		fmt.Fprintf(w, "Found %s in %s.\n", output.Plural(len(d.Heads), "log head", "log heads"), d.Name)
		if d.Error != "" {
			fmt.Fprintf(w, "  It cannot be read completely: %s.\n", d.Error)
		}
	}
}
