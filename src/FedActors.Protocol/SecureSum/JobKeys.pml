/* Which job key may seal the sum of which round? A Spin model of SecureAggregation.md, "Key generation".

   The hub begins any number of generations, and chooses their members. It may make a hospital forget its state or its key
   file. A dishonest hospital joins some generations, and is then revoked. The hub can forge sums under those generations' keys.
   Claim: no honest hospital folds a forged sum of a round that began after the revocation.

     spin -run -m1000000 JobKeys.pml         the rule of KeyExchange.cs: the claim holds
     spin -DNEWEST_EPOCH -run JobKeys.pml    only the newest generation limits old keys, as in version 2.0: it fails
     spin -DALL_MEMBERS -run JobKeys.pml     members that lack a key also decide its last round: it fails

   Only the stolen keys appear, because the others seal only true sums. The model does not check that jobs finish. */

#define HOSPITALS 2                    /* the honest ones */
#define ROUNDS 2
#define KEYS 2                         /* the stolen ones */
#define UNKNOWN 254
#define NO_END 255

mtype = { outside, clean, tainted };   /* a tainted generation has the dishonest member */

byte keys;                             /* stolen so far */
bool revoked;                          /* every honest hospital has the new members file */
byte left;                             /* the highest round that any hospital has reached before that */

mtype generation[HOSPITALS] = outside;
byte answered[HOSPITALS];              /* from the release record */
byte folded[HOSPITALS];                /* in memory only */
byte keyFile[HOSPITALS * KEYS] = UNKNOWN;

#define HAS(set, i) (((set) >> (i)) & 1)
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define LAST(h, k) keyFile[(h) * KEYS + (k)]
#define HELLO(h) MAX(answered[h], folded[h])

byte h, k, members, completing, end, reached;      /* scratch, 0 between moves */

inline findEnd(kind) {
  end = UNKNOWN;
  reached = (kind == tainted -> ROUNDS : 0);       /* the dishonest member claims any round */
  for (h : 0 .. HOSPITALS - 1) {
    if
    :: HAS(members, h) && LAST(h, k) != UNKNOWN ->
       end = (end == UNKNOWN -> LAST(h, k) : MIN(end, LAST(h, k)));
       reached = MAX(reached, HELLO(h))
#if defined(ALL_MEMBERS) || defined(NEWEST_EPOCH)
    :: HAS(members, h) && LAST(h, k) == UNKNOWN -> reached = MAX(reached, HELLO(h))
#endif
    :: else
    fi
  }
#ifdef NEWEST_EPOCH
  end = (end == UNKNOWN -> UNKNOWN : reached)
#else
  end = (end == UNKNOWN -> UNKNOWN : MIN(end, reached))
#endif
}

/* The hub may withhold AllKeys. So only some of the members complete the generation. */
inline beginGeneration(kind) {
  select (members : 1 .. (1 << HOSPITALS) - 1);
  select (completing : 1 .. (1 << HOSPITALS) - 1);
  for (k : 0 .. KEYS - 1) {
    findEnd(kind);
    end = (kind == tainted && k == keys -> NO_END : end);
    for (h : 0 .. HOSPITALS - 1) {
      if
      :: HAS(members & completing, h) -> LAST(h, k) = end; generation[h] = kind
      :: else
      fi
    }
  }
  keys = (kind == tainted -> keys + 1 : keys)
}

inline revoke() {
  revoked = true;
  for (h : 0 .. HOSPITALS - 1) { generation[h] = (generation[h] == tainted -> outside : generation[h]) }
}

inline act() {
  select (h : 0 .. HOSPITALS - 1);
  select (k : 0 .. KEYS - 1);
  if
  :: generation[h] != outside && folded[h] < ROUNDS -> answered[h] = MAX(answered[h], folded[h] + 1)
  :: generation[h] != outside && folded[h] < MAX(answered[0], answered[1]) -> folded[h]++      /* a true sum */
  :: generation[h] != outside && folded[h] < ROUNDS && LAST(h, k) != UNKNOWN && folded[h] < LAST(h, k) ->
     folded[h]++;                                                                         /* a forged sum */
     assert(!revoked || folded[h] <= left)
  :: generation[h] = outside; folded[h] = 0                                                    /* a restart */
  :: generation[h] = outside; folded[h] = 0; for (k : 0 .. KEYS - 1) { LAST(h, k) = UNKNOWN }  /* a false end of the job */
  fi;
  left = (revoked -> left : MAX(left, HELLO(h)))
}

inline clear() { h = 0; k = 0; members = 0; completing = 0; end = 0; reached = 0 }

active proctype hub() {
  do
  :: atomic { beginGeneration(clean); clear() }
  :: atomic { !revoked && keys < KEYS -> beginGeneration(tainted); clear() }
  :: atomic { !revoked -> revoke(); clear() }
  :: atomic { act(); clear() }
  od
}
