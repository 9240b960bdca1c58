package operator

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
)

// An action is one task, mistake or fault. It starts with east as the primary region, and must leave it so. It may
// leave cuts in the network and machines that are off.
type action struct {
	run       func(*world)
	modifiers []modifier // those that apply to it
}

var actions = map[string]action{
	"failover":     {failOver, anyModifier},
	"backups":      {manageBackups, anyModifier},
	"clean-up":     {cleanUp, anyModifier},
	"logins":       {manageLogins, anyModifier},
	"parameters":   {changeParameters, anyModifier},
	"tune-cluster": {tuneCluster, []modifier{twice, interrupted}},
	"tune-servers": {tuneInstallation, []modifier{twice, interrupted}},
	"default-user": {changeDefaultUser, []modifier{twice}},
	"dry-runs":     {tryDryRuns, []modifier{twice}},
	"members":      {addApplicationUser, []modifier{twice}},
	"resize":       {resize, []modifier{twice, interrupted, hurried}},
	"rotate":       {rotateKeys, anyModifier},
	"undo":         {undoDeletion, anyModifier},
	"undelete":     {undoClusterDeletion, anyModifier},
	"reshard":      {reshard, anyModifier},
	"import":       {importRedis, anyModifier},
	"wrong-target": {mistakeTheTarget, anyModifier},
	"etcds":        {manageEtcds, anyModifier},

	"restart":     {restartServer, anyModifier},
	"settings":    {changeSettings, []modifier{twice, interrupted, hurried}},
	"secrets":     {rotateSecrets, anyModifier},
	"drain":       {drainHost, anyModifier},
	"replace":     {replaceMachine, []modifier{cutOff, twice, interrupted}},
	"old-disk":    {restoreOldDisk, nil},
	"first-disk":  {restoreFirstDisk, nil},
	"full-disk":   {fillDisk, nil},
	"lose-bucket": calm(loseBucket),
	"new-address": {changeAddresses, nil},

	"typo":           {mistypeAFile, []modifier{twice}},
	"shared-address": {changeSharedAddress, []modifier{twice, interrupted}},
	"deferred":       {deferRestarts, nil},
	"last-node":      {removeTheLastNode, []modifier{twice, interrupted}},

	"maxclients":        calm(reachMaxClients),
	"full-memory":       calm(reachMaxMemory),
	"taken-port":        {takeEndpointPort, nil},
	"filtered-relay":    {filterOneRelay, nil},
	"filtered-primary":  {filterEverybody, nil},
	"early-certificate": {issueEarlyCertificate, nil},
	"export":            {abandonExport, nil},

	"unreachable-primary": {filterPrimary, nil},
	"cut-link":            {cutLinkToPrimary, nil},
	"bucket-route":        {cutPrimaryFromBucket, nil},
	"cut-sidecar":         {cutSidecarFromPrimary, nil},
	"silent-dns":          {startSidecarWithSilentDNS, nil},
	"bucketless-replica":  {cutReplicaFromBucket, nil},
	"etcd-pauses":         {pauseEtcdRepeatedly, nil},

	"unfit-replica":     {filterReplicaThenLosePrimary, nil},
	"down-and-filter":   {whileOneIsDown(filterNodePorts), nil},
	"down-and-bucket":   {whileOneIsDown(loseBucketRoute), nil},
	"sluggish-follower": {slowLeaderAndFollower, nil},
	"fault-pair":        {sufferRandomPair, nil},

	"slow-disk":     grey(slowSyncs),
	"hung-disk":     grey(hangSyncs),
	"no-inbound":    grey(blockInbound),
	"no-outbound":   grey(blockOutbound),
	"split-nodes":   grey(separateNodes),
	"packet-loss":   grey(losePackets),
	"flapping":      grey(flapFilter),
	"no-bucket":     grey(loseBucketRoute),
	"frozen-node":   grey(freeze("node")),
	"frozen-member": grey(freeze(cluster.EtcdMember)),
	"frozen-server": grey(freeze(cluster.Supervisor, "agent", "control", "relay")),
	"member-pauses": grey(pauseMember),
	"clock-ahead":   grey(stepClock(2 * time.Hour)),
	"clock-behind":  grey(stepClock(-2 * time.Hour)),
	"power-cut":     {cutPowerOfOne, anyRole},
	"power-cut-all": {cutPowerOfAll, nil},

	"cluster-key":    {changeClusterKey, []modifier{twice, interrupted}},
	"outage-restart": {restartWithoutBucket, nil},

	"slow-disks":  calm(slowAllDisks),
	"overload":    calm(overload),
	"long-script": calm(runLongScript),

	"lose-etcd":       {loseEtcd, []modifier{twice, interrupted}},
	"lose-two":        {loseTwoMachines, []modifier{twice, interrupted}},
	"forced-recovery": {forceRecoveryInMinority, []modifier{twice, interrupted}},
	"second-site":     {rebuildAtSecondSite, nil},
	"rebuild":         {rebuildFromBucket, nil},
	"point-in-time":   {restorePointInTime, nil},

	"switchover": {switchOverAndBack, anyModifier},
	"promotion":  {promoteStandby, []modifier{twice, interrupted}},
	"inherited":  {revokeInherited, []modifier{twice, interrupted}},
	"unequal":    {switchToASmallerStandby, []modifier{twice, interrupted}},
	"ports":      {moveStandbyPorts, []modifier{twice, interrupted}},
	"drill-copy": {drillOnACopy, []modifier{twice, interrupted}},
	"mirror":     {deleteMirrored, []modifier{twice, interrupted}},
	"drill":      {drillInStandby, []modifier{twice, interrupted}},
}

// A modifier changes how an action's commands are run, or where its fault strikes.
type modifier string

const (
	cutOff      modifier = "cut-off"     // one command is first run on a machine that reaches only its bucket
	twice       modifier = "twice"       // each command is repeated
	interrupted modifier = "interrupted" // each command is first ended by a signal
	hurried     modifier = "hurried"     // the next step starts at once, and the checks follow that one
)

var anyModifier = []modifier{cutOff, twice, interrupted, hurried}

type step struct {
	action   string
	modifier modifier
}

func (s step) String() string { return strings.TrimSuffix(s.action+"+"+string(s.modifier), "+") }

// planLap returns every action once, in a random order and with random modifiers.
func planLap(seed uint64, lap int) (steps []step) {
	r := rand.New(rand.NewPCG(seed, uint64(lap)))
	for _, name := range slices.Sorted(maps.Keys(actions)) {
		steps = append(steps, step{name, pick(r, append([]modifier{""}, actions[name].modifiers...))})
	}
	r.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	return steps
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

func formatSteps(steps []step) string {
	var names []string
	for _, s := range steps {
		names = append(names, s.String())
	}
	return strings.Join(names, ",")
}

func parseSteps(text string) (steps []step, err error) {
	for word := range strings.SplitSeq(text, ",") {
		name, how, _ := strings.Cut(word, "+")
		a, known := actions[name]
		if !known {
			return nil, fmt.Errorf("step %q: the actions are %v", word, slices.Sorted(maps.Keys(actions)))
		}
		if how != "" && !slices.Contains(a.modifiers, modifier(how)) {
			return nil, fmt.Errorf("step %q: the modifiers of %s are %v", word, name, a.modifiers)
		}
		steps = append(steps, step{name, modifier(how)})
	}
	return steps, nil
}

func TestPlan(t *testing.T) {
	lap := planLap(1, 0)
	if !slices.Equal(lap, planLap(1, 0)) || slices.Equal(lap, planLap(2, 0)) || slices.Equal(lap, planLap(1, 1)) {
		t.Error("the plan must depend on the seed and the lap, and on nothing else")
	}
	if parsed, err := parseSteps(formatSteps(lap)); !slices.Equal(parsed, lap) {
		t.Errorf("%v is parsed as %v: %v", lap, parsed, err)
	}
	for name, commands := range Commands.Changing {
		if !slices.ContainsFunc(lap, func(s step) bool { return s.action == name }) {
			t.Errorf("no step %s runs %q", name, commands)
		}
	}
	for _, bad := range []string{"", "nothing", "old-disk+twice"} {
		if _, err := parseSteps(bad); err == nil {
			t.Errorf("step %q was accepted", bad)
		}
	}
}
