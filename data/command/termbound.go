package command

// BoundToTerm reports whether an effect is a step of a slot move, an import, an export's switch or a live restore.
// Their drivers take a new term as proof that an uncommitted step has failed, so no later term may log it.
func BoundToTerm(args [][]byte) bool {
	switch string(args[0]) {
	case EffectMigrate, effectSlots, effectAdvance, effectRestore, effectRestoreProgress:
		return true
	}
	return IsImportEffect(args)
}
