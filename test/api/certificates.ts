import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { installed } from '../deploy/programs.ts';
import { temporaryDirectory } from '../node/temporary.ts';

/** Makes an authority, and returns its certificate and a function that issues certificates for localhost. Needs the program openssl. */
export function authority(context) {
  const openssl = installed(context, 'openssl');
  const folder = temporaryDirectory();
  const make = (name, ...more) => {
    const [cert, key] = [join(folder, `${name}.crt`), join(folder, `${name}.key`)];
    const options = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=${name}`;
    execFileSync(openssl, [...options.split(' '), '-keyout', key, '-out', cert, ...more], { stdio: 'pipe' });
    return { cert, key };
  };
  const ca = make('authority');
  const extensions = ['-addext', 'subjectAltName=DNS:localhost', '-addext', 'basicConstraints=CA:FALSE'];
  return { ca: ca.cert, issue: (name) => make(name, '-CA', ca.cert, '-CAkey', ca.key, ...extensions) };
}
