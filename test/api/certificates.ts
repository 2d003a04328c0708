import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { installed } from '../deploy/programs.ts';
import { temporaryDirectory } from '../node/temporary.ts';

/** Makes an authority, and returns its certificate and a function that issues certificates for localhost. Needs the program openssl. */
export function authority(context, days = 1) {
  const openssl = installed(context, 'openssl');
  const folder = temporaryDirectory();
  const make = (name, days, ...more) => {
    const [cert, key] = [join(folder, `${name}.crt`), join(folder, `${name}.key`)];
    const options = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days ${days} -subj /CN=${name}`;
    execFileSync(openssl, [...options.split(' '), '-keyout', key, '-out', cert, ...more], { stdio: 'pipe' });
    return { cert, key };
  };
  // Python refuses an authority that does not state its use.
  const ca = make('authority', days, '-addext', 'keyUsage=critical,keyCertSign');
  const issue = (name, { names = 'DNS:localhost', days = 1 } = {}) => {
    const extensions = ['-addext', `subjectAltName=${names}`, '-addext', 'basicConstraints=CA:FALSE'];
    return make(name, days, '-CA', ca.cert, '-CAkey', ca.key, ...extensions);
  };
  return { ca: ca.cert, issue };
}
