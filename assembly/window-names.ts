// A map from the names of groups to numbers, in the layout of src/member/windows/group-map.ts. The host keeps it at most half full.
import { Membership } from './window-plan';

const HEAD_BYTES = 16, MASK = 4, VALUE = 12;

@inline
export function isNamed(at: i32, group: Membership): bool {
  return load<u64>(at) === group.nameStart && load<u32>(at, 8) === group.nameEnd;
}

@inline
export function writeName(at: i32, group: Membership): void {
  store<u64>(at, group.nameStart);
  store<u32>(at, group.nameEnd, 8);
}

function placeOf(map: i32, group: Membership): i32 {
  const mask = load<i32>(map, MASK);
  let place = i32(group.nameStart) ^ i32(group.nameStart >> 32) ^ i32(group.nameEnd);
  let at = 0;
  do at = map + HEAD_BYTES + ((place++ & mask) << 4);
  while (load<i32>(at, VALUE) !== 0 && !isNamed(at, group));
  return at;
}

/** -1 if the name has no value. */
export function valueNamed(map: i32, group: Membership): i32 {
  return load<i32>(placeOf(map, group), VALUE) - 1;
}

export function setNamed(map: i32, group: Membership, value: i32): void {
  const at = placeOf(map, group);
  if (load<i32>(at, VALUE) === 0) store<i32>(map, load<i32>(map) + 1);
  writeName(at, group);
  store<i32>(at, value + 1, VALUE);
}
