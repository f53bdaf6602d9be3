import * as z from 'zod';
import { VERSION } from '../../../base/build.ts';
import type { Route } from './route.ts';
import { API_PREFIX, ROUTES } from './routes.ts';

const failure = z.object({ code: z.string(), error: z.string() });

/** Built from the schemas that validate requests. */
export function openApiDocument(): object {
  const paths: Record<string, object> = {};
  for (const route of ROUTES) {
    paths[route.path] = { ...paths[route.path], [route.method.toLowerCase()]: operationOf(route) };
  }
  return {
    openapi: '3.1.0',
    info: { title: 'Quoll', version: VERSION },
    servers: [{ url: API_PREFIX }],
    security: [{}, { digest: [] }, { x509: [] }],
    components: {
      securitySchemes: { digest: { type: 'http', scheme: 'basic' }, x509: { type: 'mutualTLS' } },
    },
    paths,
  };
}

function operationOf(route: Route): object {
  const { method, path, summary, query, response, status = 200, mediaType } = route;
  const body = route.body ?? route.file;
  const { properties = {}, required = [] } = jsonSchema(query ?? z.object({}));
  return {
    operationId: `${method.toLowerCase()}_${path.slice(1).replace('/', '_')}`,
    summary,
    parameters: Object.entries(properties).map(([name, schema]) => ({
      name,
      in: 'query',
      required: required.includes(name),
      schema,
    })),
    requestBody: body && { required: true, content: contentOf(body) },
    responses: {
      [status]: { description: 'Success', content: response && contentOf(response, mediaType) },
      default: { description: 'Failure', content: contentOf(failure) },
    },
  };
}

function contentOf(schema: z.ZodType, mediaType = 'application/json'): object {
  return { [mediaType]: { schema: jsonSchema(schema) } };
}

function jsonSchema(schema: z.ZodType): z.core.JSONSchema.BaseSchema {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, { io: 'input' });
  return rest;
}
