// Makes OpenSSL's keys and signatures predictable, so that a simulation with TLS repeats exactly.
// Only simulations may link this.
#ifndef HOLDFAST_CSEEDEDRANDOM_H
#define HOLDFAST_CSEEDEDRANDOM_H

#include <stdint.h>

// Between these calls, OpenSSL's random bytes on the calling thread follow from the seed.
void holdfast_seeded_random_begin(uint64_t seed);
void holdfast_seeded_random_end(void);

#endif
