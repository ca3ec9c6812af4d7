package machine

// pieceBytes is the size of the pieces in which a larger saved result is stored, from LevelBounds
// on. An engine needs each of its values in memory as a whole, and many at once when it compacts.
const pieceBytes = 2 << 20

// pieces returns the number of pieces of a separate result, or 0 if it is stored whole.
func (r *saved) pieces() int {
	if r.large <= pieceBytes {
		return 0
	}
	return (r.large + pieceBytes - 1) / pieceBytes
}

// separateKey returns, in scratch space, the engine key of a separate result or of one of its
// pieces.
func (m *Machine) separateKey(session uint64, r *saved, piece int) []byte {
	m.keyBuf = m.keys.saved(m.keyBuf[:0], session, r.seq)
	if r.pieces() > 0 {
		m.keyBuf = append(m.keyBuf, byte(piece))
	}
	return m.keyBuf
}

// writeSeparate adds a separate result to the batch.
func (m *Machine) writeSeparate(session uint64, r *saved) {
	if r.pieces() == 0 {
		m.batch.Set(m.separateKey(session, r, 0), r.enc)
	}
	for i := range r.pieces() {
		m.batch.Set(m.separateKey(session, r, i), r.enc[i*pieceBytes:min(r.large, (i+1)*pieceBytes)])
	}
}

// deleteSeparate adds the deletion of a separate result to the batch.
func (m *Machine) deleteSeparate(session uint64, r *saved) {
	for i := range max(1, r.pieces()) {
		m.batch.Delete(m.separateKey(session, r, i))
	}
}

// readSeparate reads the encoding of a separate result from the engine.
func (m *Machine) readSeparate(session uint64, r *saved) (enc []byte, found bool, err error) {
	if r.pieces() == 0 {
		return m.engine.Get(m.separateKey(session, r, 0))
	}
	enc = make([]byte, 0, r.large)
	for i := range r.pieces() {
		piece, found, err := m.engine.Get(m.separateKey(session, r, i))
		if !found || err != nil {
			return nil, false, err
		}
		enc = append(enc, piece...)
	}
	return enc, true, nil
}
