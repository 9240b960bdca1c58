package operator

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/server/home"
)

// loseEtcd deletes etcd's data under all running servers. The advice must lead to a recovery without any loss.
func loseEtcd(w *world) {
	for _, m := range w.east.machines {
		m.Host.Freeze()
	}
	for _, m := range w.east.machines {
		w.must(os.RemoveAll(m.Dir.Path(home.Etcd)))
	}
	for _, m := range w.east.machines {
		m.Host.Thaw()
	}
	m := w.anyMachine()
	shown := w.awaitConditions(m, "EtcdDataLost")
	m.AwaitOutput("server ls", "No quorum")
	w.followConditions(m, shown)
	w.awaitHealth()
}

// loseTwoMachines recovers on the survivor, and replaces the others.
func loseTwoMachines(w *world) {
	m := w.anyMachine()
	lost := m.others()
	w.destroy(lost...)
	w.awaitConditions(m, "NoQuorum", "MachineDown "+lost[0].Name, "MachineDown "+lost[1].Name)
	m.AwaitOutput("server ls", "lost for good, run `redoubt recover --all`")
	w.find(`(--force)`, w.try(m, "recover --all --yes").out)
	w.do(m, "recover --all --yes --force")
	for _, gone := range lost {
		w.plainly(m, "server remove %s", gone.Name)
	}
	for range lost {
		w.join(w.east)
	}
}

// forceRecoveryInMinority takes a partition for the loss of two machines. The cut-off one has a node of shop, which
// answers the recovery.
func forceRecoveryInMinority(w *world) {
	m := pick(w.rand, w.shopHosts())
	w.isolate(m)
	w.awaitConditions(m.others()[0], "MachineDown "+m.Name)
	w.awaitConditions(m, "NoQuorum")
	m.AwaitOutput("server ls", "No quorum")
	w.awaitWrites(20)
	if r := w.try(m, "recover --all --yes --force"); r.code == 0 {
		w.check()
		w.Fatalf("a cut-off machine took over from a live quorum:\n%s", r.out)
	}
}

// rebuildAtSecondSite rebuilds the live installation on a machine that reaches only its bucket. It then pauses etcd,
// which makes the nodes look for requests of a recovery.
func rebuildAtSecondSite(w *world) {
	m := w.newMachine(w.east)
	w.isolate(m)
	rebuild := w.checkRefusal(m, "server --init --rebuild", func() result {
		w.start(m, m.InitArgsOn(w.east.bucket, "--rebuild", "--encryption-key", w.masterKey)...)
		w.await(healthCheck, "the rebuild is ready or refused", func(context.Context) error {
			if m.Running() && !strings.Contains(m.Log(), " is ready.") {
				return errors.New("it is starting")
			}
			return nil
		})
		if m.Running() {
			return result{}
		}
		return result{out: m.Log(), code: m.Wait(patience)}
	})
	if rebuild.code == 0 {
		for range 2 { // the idle cluster may log an election during one attempt
			w.try(m, "recover --all --yes --allow-data-loss")
		}
		w.Fatalf("a second site was founded alongside a live quorum")
	}
	w.journal.Print(rebuild.out)
	w.destroy(m)
	for _, m := range w.east.machines {
		w.isolate(m)
	}
	time.Sleep(15 * time.Second) // the length of the fault
}
